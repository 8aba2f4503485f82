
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
('shop','',10,'RRC5LJVBK6VEIOHZD5VJFXFLQS YGMPVLXEQ5H4J4PMAIRHLMDOG6 G7LTN7I45MZQDIQIVEQZJEZAJC','2026-12-31 20:52:33'),
('shop','s7',10,'ZG67CWKUROQ35LOLLOAOEU24ZU R5DQENEPTZRLOORQCCRE62ON3G TCDQWHWNO24X34Z5RL6RJZFQXH','2026-12-31 20:52:33');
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
(1,'MariaDB 9c0tAxQrDr2m0z4eAKL2aZnBM8w=','29a7e5f930034b12',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.s7_3a96cdd00000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.s7_3a96cdd00000001_10200_a';
xa prepare 'px1_shop.s7_3a96cdd00000001_10200_a';
