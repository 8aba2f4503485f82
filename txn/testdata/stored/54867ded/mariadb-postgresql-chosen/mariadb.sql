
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
('shop','',10,'U7EKRXI22CZOQDECKKT6HK4CS6 H5WNTKRTO5FH23PKJQYYBJMKYI 5TIO2QLF2ZFXAC6HAEH3SPINWA','2026-12-30 18:26:21'),
('shop','77',10,'4J5B2ABOZWWRYC3OXN6JEXK2H6 Z6RYMBVWQD6RPO5GRE23HTNAWW GMRRPKCRQENA7UUSU3YVE36NGH','2026-12-30 18:26:21');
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
(1,'MariaDB Hs+Vr77ALJ5Hu+QJG/rXonX5Zqw=','604cd9ed8ad1bb3',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.77_42d242400000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.77_42d242400000001_10200_a';
xa prepare 'px1_shop.77_42d242400000001_10200_a';
