
CREATE DATABASE /*!32312 IF NOT EXISTS*/ `paxoscommit` /*!40100 DEFAULT CHARACTER SET latin1 COLLATE latin1_swedish_ci */;

USE `paxoscommit`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `audit` (
  `writers` varchar(1000) NOT NULL,
  `number` int(11) NOT NULL,
  `kind` varchar(10) NOT NULL,
  `at` bigint(20) NOT NULL,
  `tx` varchar(40) NOT NULL,
  PRIMARY KEY (`writers`,`number`,`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=ascii COLLATE=ascii_bin ROW_FORMAT=DYNAMIC;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `audit` VALUES
('-',0,'anchor',0,'-'),
('-',0,'barrier',8,'-'),
('shop 1=911504dc 2=74960992',1,'expired',1483619318078465,'b20d52e30030001_3'),
('shop 1=911504dc 2=74960992',2,'final',1641299318443602,'');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `clusters` (
  `cluster` varchar(20) NOT NULL,
  `mark` varchar(2) NOT NULL,
  `number` int(11) NOT NULL,
  `servers` text NOT NULL,
  `since` timestamp NOT NULL DEFAULT current_timestamp(),
  PRIMARY KEY (`cluster`,`mark`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `clusters` VALUES
('(receipts)','',0,'','2027-01-03 12:28:38'),
('(receipts)','r',0,'','2027-01-03 12:28:38'),
('shop','',1,'','2027-01-03 12:28:37');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `decision` (
  `source` bigint(20) NOT NULL,
  `seq` int(11) NOT NULL,
  `committed` int(11) NOT NULL,
  `asked` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`source`,`seq`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `identity` (
  `one` int(11) NOT NULL,
  `name` varchar(80) NOT NULL,
  `bits` varchar(200) NOT NULL,
  `writes` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`one`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `identity` VALUES
(1,'MariaDB zB/UAtB+Wuteuv07eokFJCxR+ho=','9715b0fa0196bf1',0);
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `lost` (
  `tx` varchar(40) NOT NULL,
  `at` datetime(6) NOT NULL COMMENT 'UTC',
  `committed_in` int(11) NOT NULL,
  `note` varchar(1000) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL,
  `repaired` tinyint(1) NOT NULL DEFAULT 0,
  `writers` varchar(1000) NOT NULL,
  PRIMARY KEY (`tx`,`writers`),
  KEY `lost_unrepaired` (`repaired`)
) ENGINE=InnoDB DEFAULT CHARSET=ascii COLLATE=ascii_bin ROW_FORMAT=DYNAMIC;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `lost` VALUES
('b20d52e30030003_3','2022-01-04 12:28:38.410792',2,'lost',0,'shop 1=911504dc 2=74960992'),
('b20d52e30030004_3','2022-01-04 12:28:38.422024',2,'repaired',1,'shop 1=911504dc 2=74960992');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `receipt` (
  `tx` varchar(40) NOT NULL,
  `writers` varchar(1000) NOT NULL,
  `at` bigint(20) NOT NULL,
  `note` varbinary(1000) NOT NULL,
  PRIMARY KEY (`tx`,`writers`),
  KEY `receipt_at` (`writers`,`at`,`tx`)
) ENGINE=InnoDB DEFAULT CHARSET=ascii COLLATE=ascii_bin ROW_FORMAT=DYNAMIC;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `receipt` VALUES
('-','-',1325939318060551,''),
('b20d52e30030002_3','shop 1=911504dc 2=74960992',1641299318395970,'kept'),
('b20d52e30030005_3','shop 1=911504dc 2=74960992',1641299318442945,'kept'),
('b20d52e30030006_3','shop 1=911504dc 2=74960992',1641299318457776,'lost'),
('b20d52e30030007_3','shop 1=911504dc 2=74960992',1641299318477311,'repaired');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `source` (
  `id` bigint(20) NOT NULL,
  `cluster` varchar(20) NOT NULL,
  `members` varchar(4000) NOT NULL,
  `begun` timestamp NOT NULL DEFAULT current_timestamp(),
  PRIMARY KEY (`id`),
  KEY `source_deciders` (`cluster`,`members`(3))
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `source` VALUES
(-12235643432963,'shop','2=171a774e6d338dae ','2027-01-03 12:28:38'),
(11087636819718,'shop','','2027-01-03 12:28:37'),
(15330599443467,'shop','','2027-01-03 12:28:38');
