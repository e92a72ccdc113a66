#!/bin/bash
# Makes a certificate authority in FOLDER/ca, and a certificate for each node in
# FOLDER/NODE, laid out as es-gencert-cli does. Existing certificates are kept: to renew
# one, delete its node.crt first.
#
# A certificate is valid for NODE, for the names and IP addresses that follow it, and for
# localhost. If $KEY_OWNER is set, that user gets the nodes' keys.
set -euo pipefail

ca_days=3650
node_days=825

make_key() { # FILE
    mkdir -p "$(dirname "$1")"
    (umask 077 && openssl genrsa -traditional -out "$1" 2048)
}

make_authority() {
    [[ ! -e ca/ca.crt ]] || return 0
    make_key ca/ca.key
    openssl req -config /dev/null -x509 -key ca/ca.key -out ca/ca.crt \
        -days "$ca_days" -subj '/CN=Rill CA' \
        -addext 'basicConstraints=critical,CA:TRUE' \
        -addext 'keyUsage=critical,keyCertSign,cRLSign'
}

# Nodes admit each other by their common name, so all have the same.
make_node() { # NODE [NAME|ADDRESS]...
    local name names=DNS:localhost,IP:127.0.0.1
    [[ ! -e $1/node.crt ]] || return 0
    for name; do
        if [[ $name =~ ^[0-9.]+$|: ]]; then names+=,IP:$name; else names+=,DNS:$name; fi
    done
    make_key "$1/node.key"
    [[ -z ${KEY_OWNER-} ]] || chown "$KEY_OWNER" "$1/node.key"
    openssl req -config /dev/null -x509 -key "$1/node.key" -out "$1/node.crt" \
        -CA ca/ca.crt -CAkey ca/ca.key -days "$node_days" -subj /CN=eventstoredb-node \
        -addext 'basicConstraints=critical,CA:FALSE' \
        -addext 'keyUsage=critical,digitalSignature,keyEncipherment' \
        -addext 'extendedKeyUsage=serverAuth,clientAuth' \
        -addext "subjectAltName=$names"
}

if (($# < 2)); then
    echo 'usage: make-certificates.sh FOLDER NODE[,NAME|ADDRESS]...' >&2
    exit 64
fi
umask 022
mkdir -p -- "$1"
cd -- "$1"
make_authority
for node in "${@:2}"; do
    IFS=, read -r -a hosts <<<"$node"
    make_node "${hosts[@]}"
done
