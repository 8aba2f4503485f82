#!/usr/bin/env bash
# Issues a certificate for a Paxos Commit cluster with OpenSSL, valid for a year.
#
#   certs.sh DIR NAME HOST...   a server certificate for these DNS names or IP addresses
#   certs.sh DIR NAME           a client certificate, which cannot act as a server
#
# It writes DIR/NAME.pem and DIR/NAME.key, which only their owner can read. The first call also
# creates the CA: DIR/ca.pem and DIR/ca.key. See docs/operations/security.md.
set -euo pipefail
if (($# < 2)) || [[ $2 == ca || ! $2 =~ ^[A-Za-z0-9][A-Za-z0-9._-]*$ ]]; then
	echo 'usage: certs.sh DIR NAME [HOST...]; NAME is a file name other than ca' >&2
	exit 2
fi
dir=$1 name=$2
shift 2
umask 077
mkdir -p "$dir"
cd "$dir"

new_key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"; }

if [[ ! -e ca.pem ]]; then
	new_key ca.key
	# The random suffix distinguishes two CAs during a rotation.
	openssl req -x509 -new -key ca.key -days 3650 -subj "/CN=paxoscommit CA $(openssl rand -hex 4)" \
		-addext keyUsage=critical,keyCertSign -out ca.pem
fi

extensions=extendedKeyUsage=clientAuth hosts=
for host; do
	if [[ $host =~ ^[0-9.]+$ || $host == *:* ]]; then hosts+=,IP:$host; else hosts+=,DNS:$host; fi
done
[[ -z $hosts ]] || extensions+=,serverAuth$'\n'subjectAltName=${hosts:1}

# Running processes reread these files, so replace them only when both are complete.
trap 'rm -f "$name.key.new" "$name.pem.new"' EXIT
new_key "$name.key.new"
openssl req -new -key "$name.key.new" -subj "/CN=$name" |
	openssl x509 -req -CA ca.pem -CAkey ca.key -set_serial "0x$(openssl rand -hex 16)" -days 365 \
		-extfile <(echo "$extensions") -out "$name.pem.new"
mv "$name.key.new" "$name.key"
mv "$name.pem.new" "$name.pem"
