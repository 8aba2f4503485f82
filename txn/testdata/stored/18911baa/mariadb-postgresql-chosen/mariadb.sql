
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
('shop','',10,'GANGUEWYXMI2R7CZBK742KZQ4N VZV7T6X3U6MZ6VBDXA3HFEBCOU XH7GTDJG33HSBAD2FWRD6B633K','2027-01-02 22:22:43'),
('shop','sa',10,'VNQJD2XID7MAUMHD2WIMSJVGRH XZ7WHBGIME37JDZPX7Z4UNBRLF 6EPCK3JPUGGEPLEK4AZSLTEUIA','2027-01-02 22:22:43');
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
(1,'MariaDB AszPvHurRymXmwPHmLfAYE93BHs=','3e8e870303147adb',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.sa_78ca1a800000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.sa_78ca1a800000001_10200_a';
xa prepare 'px1_shop.sa_78ca1a800000001_10200_a';
