# A development environment: a Paxos Commit cluster "shop" of three servers, PostgreSQL and MariaDB.
# All ports are published on 127.0.0.1 only. Create the certificates and set DB_PASSWORD first:
# docs/operations/deploy.md.
name: paxoscommit

x-server: &server
  build: {context: .., dockerfile: deploy/Dockerfile}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  secrets: [ca.pem, server.pem, server.key]
  entrypoint:
    - /paxoscommit-ops
    - serve
    - --cluster=shop
    - --servers=server1:7501,server2:7501,server3:7501
    - --listen=:7501
    - --data=/data/server
    - --cert=/run/secrets/server.pem
    - --key=/run/secrets/server.key
    - --ca=/run/secrets/ca.pem

services:
  server1:
    <<: *server
    command: [--id=1]
    ports: ["127.0.0.1:7501:7501"]
    volumes: ["server1:/data"]
  server2:
    <<: *server
    command: [--id=2]
    ports: ["127.0.0.1:7502:7501"]
    volumes: ["server2:/data"]
  server3:
    <<: *server
    command: [--id=3]
    ports: ["127.0.0.1:7503:7501"]
    volumes: ["server3:/data"]

  postgres:
    image: postgres:17
    command: [postgres, -c, max_prepared_transactions=100]
    environment:
      POSTGRES_DB: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD:?set a password for the databases}
    ports: ["127.0.0.1:5432:5432"]
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
      interval: 2s
      retries: 30

  mariadb:
    image: mariadb:10.11
    environment:
      MARIADB_DATABASE: shop
      MARIADB_ROOT_PASSWORD: ${DB_PASSWORD:?set a password for the databases}
    ports: ["127.0.0.1:3306:3306"]
    volumes: ["mariadb:/var/lib/mysql"]
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      interval: 2s
      retries: 30

secrets:
  ca.pem: {file: certs/ca.pem}
  server.pem: {file: certs/server.pem}
  server.key: {file: certs/server.key}

volumes:
  server1:
  server2:
  server3:
  postgres:
  mariadb:
