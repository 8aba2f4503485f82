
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
('shop','',10,'NIAZAVFXBGYFPHXZZQSYVJ7IOB HBMHE7MJHUZPPIHGIM3J4BRTTQ RNDLP4D4MFTJRFIAU3JEBX2EUU','2027-01-04 09:20:18'),
('shop','2w',10,'LGVPTQMU5KMLKWQSVG5XGSYWBV STPJFSAOQWD2TQM2GLMP3EJGGT QNEAUVZTD3KTNBHYXQVEYZKIZU','2027-01-04 09:20:18');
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
(1,'MariaDB T0y/MYD3J1ID7nY9SXy+wObM7M0=','2833e77e60731635',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.2w_7f8879b00000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.2w_7f8879b00000001_10200_a';
xa prepare 'px1_shop.2w_7f8879b00000001_10200_a';
