--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: paxoscommit; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA paxoscommit;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: clusters; Type: TABLE; Schema: paxoscommit; Owner: -
--

CREATE TABLE paxoscommit.clusters (
    cluster text NOT NULL,
    mark text NOT NULL,
    number integer NOT NULL,
    servers text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: identity; Type: TABLE; Schema: paxoscommit; Owner: -
--

CREATE TABLE paxoscommit.identity (
    one integer NOT NULL,
    name text NOT NULL,
    bits text NOT NULL,
    CONSTRAINT identity_one_check CHECK ((one = 1))
);


--
-- Data for Name: clusters; Type: TABLE DATA; Schema: paxoscommit; Owner: -
--

INSERT INTO paxoscommit.clusters VALUES ('shop', '', 17, 'RRC5LJVBK6VEIOHZD5VJFXFLQS YGMPVLXEQ5H4J4PMAIRHLMDOG6 G7LTN7I45MZQDIQIVEQZJEZAJC', '2026-12-31 20:52:33.040215+00');
INSERT INTO paxoscommit.clusters VALUES ('shop', 'lo', 17, 'ZG67CWKUROQ35LOLLOAOEU24ZU R5DQENEPTZRLOORQCCRE62ON3G TCDQWHWNO24X34Z5RL6RJZFQXH', '2026-12-31 20:52:33.118691+00');


--
-- Data for Name: identity; Type: TABLE DATA; Schema: paxoscommit; Owner: -
--

INSERT INTO paxoscommit.identity VALUES (1, 'PostgreSQL 7725573924311758793/postgres', '37f2834cc476047d');


--
-- Name: clusters clusters_pkey; Type: CONSTRAINT; Schema: paxoscommit; Owner: -
--

ALTER TABLE ONLY paxoscommit.clusters
    ADD CONSTRAINT clusters_pkey PRIMARY KEY (cluster, mark);


--
-- Name: identity identity_pkey; Type: CONSTRAINT; Schema: paxoscommit; Owner: -
--

ALTER TABLE ONLY paxoscommit.identity
    ADD CONSTRAINT identity_pkey PRIMARY KEY (one);


--
-- PostgreSQL database dump complete
--


update public.things set n = 0 where id = 1;
begin;
update public.things set n = -1 where id = 1;
prepare transaction 'px1_shop.lo_3a96cdd00000001_10200_11';
