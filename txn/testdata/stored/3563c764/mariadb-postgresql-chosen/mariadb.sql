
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
('shop','',10,'4DPBAUVGWU3L6V4PPJFOCUXTP2 73V2KL5RABO5VCSTVRCJYMLKOH WDI6BHQN4552IHG2RYORNSZGQV','2026-12-31 07:33:09'),
('shop','sz',10,'PLN6VDD5XVN5JJEPNW7IPHOBXX 7EYTFXQLMIP6SBGXUPBDJAADFS JVGUOLP2RUTPKQPS5XX3TYGSAV','2026-12-31 07:33:09');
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
(1,'MariaDB iLAicQYhABKIpipWp91uCXMkV+g=','3962c21da485cccb',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.sz_386c59000000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.sz_386c59000000001_10200_a';
xa prepare 'px1_shop.sz_386c59000000001_10200_a';
