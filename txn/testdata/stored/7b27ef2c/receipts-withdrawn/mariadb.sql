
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
('-',0,'barrier',4,'-'),
('shop 1=682854eb 2=123cd2ae',2,'final',1641212223306192,'');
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
('(receipts)','',0,'','2027-01-02 12:17:03'),
('(receipts)','r',0,'','2027-01-02 12:17:03'),
('shop','',1,'','2027-01-02 12:17:02');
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
(1,'MariaDB U+PRY0OB0XUYX1f8vTHUUs/WPao=','347791e481f217f',0);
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
('f1eec865aed0001_3','2022-01-03 12:17:03.286634',2,'withdrawn',1,'(withdrawn) shop 1=682854eb 2=123cd2ae'),
('f1eec865aed0002_3','2022-01-03 12:17:03.306191',2,'repaired',1,'shop 1=682854eb 2=123cd2ae');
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
('-','-',1641212223229360,'');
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
(-16625491663597,'shop','2=3cf0383fa65062f7 ','2027-01-02 12:17:03'),
(9273241145820,'shop','','2027-01-02 12:17:03'),
(16480081810112,'shop','','2027-01-02 12:17:02');
