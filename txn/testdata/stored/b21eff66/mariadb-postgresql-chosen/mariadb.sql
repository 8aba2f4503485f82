
CREATE DATABASE /*!32312 IF NOT EXISTS*/ `paxoscommit` /*!40100 DEFAULT CHARACTER SET latin1 COLLATE latin1_swedish_ci */;

USE `paxoscommit`;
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
('shop','',10,'5KIHJ2W4TPMFWLDS6R4FAM47IT LAMX2YEGUKR7FZFJVIONHGI2CL JGCD3WQKIONL74IPAXCZFM6JIT','2026-12-27 19:02:57'),
('shop','li',10,'3DXAUVDH6Y4MKTKKP4XPS4HOWD 6NUXTGFMQCV4U22FPOBLNVEMT3 3HB43ICIVMTP5ZRRN3XHZMT5T3','2026-12-27 19:02:57');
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
(1,'MariaDB t2UCvkWd2TwA9CdJe1YVRCnpLEA=','3638452512967262',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.li_3b490f800000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.li_3b490f800000001_10200_a';
xa prepare 'px1_shop.li_3b490f800000001_10200_a';
