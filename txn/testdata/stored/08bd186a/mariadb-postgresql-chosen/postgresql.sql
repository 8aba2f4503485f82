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

INSERT INTO paxoscommit.clusters VALUES ('shop', '', 17, 'NIAZAVFXBGYFPHXZZQSYVJ7IOB HBMHE7MJHUZPPIHGIM3J4BRTTQ RNDLP4D4MFTJRFIAU3JEBX2EUU', '2027-01-04 09:20:18.065134+00');
INSERT INTO paxoscommit.clusters VALUES ('shop', 'e8', 17, 'LGVPTQMU5KMLKWQSVG5XGSYWBV STPJFSAOQWD2TQM2GLMP3EJGGT QNEAUVZTD3KTNBHYXQVEYZKIZU', '2027-01-04 09:20:18.120411+00');


--
-- Data for Name: identity; Type: TABLE DATA; Schema: paxoscommit; Owner: -
--

INSERT INTO paxoscommit.identity VALUES (1, 'PostgreSQL 7726879875067322655/postgres', '1c88da6bdb66f6e1');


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
prepare transaction 'px1_shop.e8_7f8879b00000001_10200_11';
