# An image with paxoscommit-ops and nothing else. Build it in the root of the repository:
#
#   docker build -f deploy/Dockerfile -t paxoscommit-ops .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go -C txn build -o /out/paxoscommit-ops ./cmd/paxoscommit-ops && mkdir /out/data

FROM scratch
COPY --from=build /out/paxoscommit-ops /paxoscommit-ops
# A new named volume inherits this owner.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
EXPOSE 7500 7501
ENTRYPOINT ["/paxoscommit-ops"]
