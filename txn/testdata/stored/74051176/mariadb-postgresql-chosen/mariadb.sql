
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
('shop','',10,'R6NQFYGENHJ3FKNTBFH3ASGT2U BYQUDXO3VDX3KMF6T4LXH3KLRN 737KZ4GDAWBQM52ZTEQPRBULDV','2027-01-01 04:06:08'),
('shop','66',10,'6ALXGZ3D4DJAXBIRL6T4XBGUHP UHDIVOYUGXIPH3J3BVRQ5BVNJJ IJ42F5UUGU37CBFPSDWBM7L2IQ','2027-01-01 04:06:08');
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
(1,'MariaDB x3nJqeK717VfDuUAYkwMSJsEQyY=','b36adec2cd66261',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.66_3765b2300000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.66_3765b2300000001_10200_a';
xa prepare 'px1_shop.66_3765b2300000001_10200_a';
