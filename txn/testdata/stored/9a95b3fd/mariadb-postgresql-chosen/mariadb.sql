
CREATE DATABASE /*!32312 IF NOT EXISTS*/ `paxoscommit` /*!40100 DEFAULT CHARACTER SET latin1 COLLATE latin1_swedish_ci */;

USE `paxoscommit`;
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
('shop','',10,'WTNNR2DW5LZA5VRQJEHULJX6LK BPWGGEMQ6GSHI5M5F4ZWWIEBE2 OKJ42SPU66NDQHLRE3QXWQEDAO','2027-01-03 12:25:24'),
('shop','m5',10,'MWMOGIPOTHZ7ZAV3MYD4K2SULG XKNEURGLB3HQURF4XHF6RE5ULE YYLCJEKJW3EV3DQBORZJIQI7VN','2027-01-03 12:25:24');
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
(1,'MariaDB zRZSsSvLSBjIqZEU8LRTEYQs/WM=','18bf315f618a50fa',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.m5_4072d8d00000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.m5_4072d8d00000001_10200_a';
xa prepare 'px1_shop.m5_4072d8d00000001_10200_a';
