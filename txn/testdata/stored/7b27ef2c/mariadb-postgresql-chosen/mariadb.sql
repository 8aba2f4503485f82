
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
('shop','',10,'HTRMYO2JLLCENTU6LH4CROSWLI P2UDIIA6OFZFOAPOL2RQ5B3LF7 XM5GUXSSVI4MOQEYOVP2VQLHDS','2027-01-02 12:14:04'),
('shop','eb',10,'QU6L7DLH567IPNDQUKCG4EMBMV IKFBK3W3OYGYYYHWZ6WCQZGOMS X32W664AX2R33NM3KQXM2GFWRP','2027-01-02 12:14:04');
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
(1,'MariaDB 0cWkIWvFvtFes1NJRfLq0z7pd3k=','39809f110b23533',0);
update mysql.things set n = 0 where id = 1;
xa start 'px1_shop.eb_74f2cd000000001_10200_a';
update mysql.things set n = 1 where id = 1;
xa end 'px1_shop.eb_74f2cd000000001_10200_a';
xa prepare 'px1_shop.eb_74f2cd000000001_10200_a';
