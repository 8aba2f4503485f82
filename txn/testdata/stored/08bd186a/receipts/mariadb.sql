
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
('shop 1=4c69af08 2=5186c92f',1,'expired',1483694450101781,'bb1a3215cb80001_3'),
('shop 1=4c69af08 2=5186c92f',2,'final',1641374450161623,'');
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
('(receipts)','',0,'','2027-01-04 09:20:50'),
('(receipts)','r',0,'','2027-01-04 09:20:50'),
('shop','',1,'','2027-01-04 09:20:50');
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
(1,'MariaDB vRw89hwUwv282P+2oRBDlla3lRE=','1f7e64c15c79727a',0);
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
('bb1a3215cb80003_3','2022-01-05 09:20:50.158769',2,'lost',0,'shop 1=4c69af08 2=5186c92f'),
('bb1a3215cb80004_3','2022-01-05 09:20:50.160088',2,'repaired',1,'shop 1=4c69af08 2=5186c92f');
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
('-','-',1326014450074666,''),
('bb1a3215cb80002_3','shop 1=4c69af08 2=5186c92f',1641374450156947,'kept'),
('bb1a3215cb80005_3','shop 1=4c69af08 2=5186c92f',1641374450161348,'kept'),
('bb1a3215cb80006_3','shop 1=4c69af08 2=5186c92f',1641374450162681,'lost'),
('bb1a3215cb80007_3','shop 1=4c69af08 2=5186c92f',1641374450163792,'repaired');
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
(-12857573989560,'shop','2=1d14f2882d1cecba ','2027-01-04 09:20:50'),
(14302067621770,'shop','','2027-01-04 09:20:50'),
(14880006003752,'shop','','2027-01-04 09:20:50');
