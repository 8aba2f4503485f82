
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
('shop','',10,'4MI2HSAK3FUWOWTU3K664PLVTB 7WCWJJKTFDYVBIL6YDNOXAKNUU NKQR4UDTI7LIKOTZ4KLZWPR4CP','2027-01-05 10:27:09'),
('shop','82',10,'DBPAF2DI7UJWBK73ZWF7ET6G3M 3UXBMDG2A2IGWF42RKTZLBKL7W 5JYYKLZZA2JUBTL2BDY2VWUB4R','2027-01-05 10:27:09');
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
(1,'MariaDB bkTyEHC7Wz6R74/fhBPKB3qU2UQ=','20fb00fb7488e4ec',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.82_792164b00000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.82_792164b00000001_10200_a';
xa prepare 'px1_shop.82_792164b00000001_10200_a';
