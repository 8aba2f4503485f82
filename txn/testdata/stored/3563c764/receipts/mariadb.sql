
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
('shop 1=6d71a6ba 2=7cf5afeb',1,'expired',1483342448295808,'b4da93d18c90001_3'),
('shop 1=6d71a6ba 2=7cf5afeb',2,'final',1641022448642083,'');
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `clusters` (
  `cluster` varchar(20) NOT NULL,
  `mark` varchar(2) NOT NULL,
  `number` int(11) NOT NULL,
  `servers` varchar(2000) NOT NULL,
  `since` timestamp NOT NULL DEFAULT current_timestamp(),
  PRIMARY KEY (`cluster`,`mark`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `clusters` VALUES
('(receipts)','',0,'','2026-12-31 07:34:08'),
('(receipts)','r',0,'','2026-12-31 07:34:08'),
('shop','',1,'','2026-12-31 07:34:08');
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
(1,'MariaDB dVoLLQ7VxLFsE6/YbR7cUS5hNVU=','3c190b017a638af8',0);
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
('b4da93d18c90003_3','2022-01-01 07:34:08.599184',2,'lost',0,'shop 1=6d71a6ba 2=7cf5afeb'),
('b4da93d18c90004_3','2022-01-01 07:34:08.626436',2,'repaired',1,'shop 1=6d71a6ba 2=7cf5afeb');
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
('-','-',1325662448259421,''),
('b4da93d18c90002_3','shop 1=6d71a6ba 2=7cf5afeb',1641022448573424,'kept'),
('b4da93d18c90005_3','shop 1=6d71a6ba 2=7cf5afeb',1641022448638510,'kept'),
('b4da93d18c90006_3','shop 1=6d71a6ba 2=7cf5afeb',1641022448645285,'lost'),
('b4da93d18c90007_3','shop 1=6d71a6ba 2=7cf5afeb',1641022448650922,'repaired');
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
(-12428179740873,'shop','2=2b8b9e6b4200d962 ','2026-12-31 07:34:08'),
(9291159675943,'shop','','2026-12-31 07:34:08'),
(11464788524018,'shop','','2026-12-31 07:34:08');
