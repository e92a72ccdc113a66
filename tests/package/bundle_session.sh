#!/bin/bash
# What a user without privileges does with the archive in ROOT.  bundle.sh runs this in
# namespaces of its own, so its mounts and its nodes end with it.  curl and openssl are
# this machine's.
#
# usage: bundle_session.sh ARCHIVE ROOT
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
archive=$1
root=$2
source_folder=$(realpath "$(dirname "$0")/../..")
sample=$source_folder/../shared/kurrentdb/source-db.tar.gz
user=4321 # who is not in /etc/passwd
home='/home/a user'
tree=$home/$(basename "$archive" .tar.xz)
unset http_proxy https_proxy
as_user=(env -i PATH="$tree/bin:/usr/bin:/bin" HOME="$home" RILL_PASSWORD=changeit
    "$(command -v unshare)" --root "$root" --wd "$home" --setuid "$user" --setgid "$user")
declare -A nodes=()

there() { # COMMAND...
    "${as_user[@]}" "$@"
}

prints() { # TEXT COMMAND...
    "${@:2}" >"$root/tmp/printed" 2>&1 || true
    grep -qF -- "$1" "$root/tmp/printed"
}

start() { # NAME OPTION...
    "${as_user[@]}" rill "${@:2}" >>"$root/tmp/$1.log" 2>&1 &
    nodes[$1]=$!
}

stop() { # NAME...
    local name
    for name; do
        kill -TERM "${nodes[$name]}"
        wait "${nodes[$name]}"
    done
}

gives() { # TEXT URL [PASSWORD]
    within 60 prints "$1" curl -sS --fail --max-time 30 --cacert "$root$home/certs/ca/ca.crt" \
        -u "admin:${3-changeit}" -H 'Accept: application/json' "$2"
}

give_to_user() {
    chown -R "$user:$user" "$root$home"
}

enter_root() {
    local name
    ip link set lo up
    mount -t proc proc "$root/proc"
    mount -t tmpfs tmpfs "$root/tmp"
    mount -t tmpfs -o mode=755 tmpfs "$root/dev"
    for name in null urandom; do
        touch "$root/dev/$name"
        mount --bind "/dev/$name" "$root/dev/$name"
    done
    mkdir -p "$root$home"
    printf '127.0.0.1 localhost store.test\n' >"$root/etc/hosts"
}

unpack() {
    cp "$archive" "$root$home/rill.tar.xz"
    "$source_folder/deploy/make-certificates.sh" "$root$home/certs" node,store.test 2>/dev/null
    give_to_user
    there tar -xJf rill.tar.xz
    there chmod -R a-w "$tree"
    claim "the archive has no links" test -z "$(find "$root$tree" -type l)"
    claim "it says where the source is" grep -q 'Berkeley DB' "$root$tree/share/doc/rill/licenses/SOURCES"
    claim "it has glibc's licence" grep -q LGPL-2.1 "$root$tree/share/doc/rill/licenses/libc6/copyright"
    claim "and libraft's version" grep -q '^libraft' "$root$tree/share/doc/rill/packages.tsv"
}

# A library that every program is to load, and settings that Rill's OpenSSL cannot follow.
make_host_foreign() {
    local library
    library=$(cd "$root" && find . -name libz.so.1 ! -path "./home/*" -print -quit)
    if [[ -n $library ]]; then
        echo "${library#.}" >"$root/etc/ld.so.preload"
        as_user+=(env LD_LIBRARY_PATH="$(dirname "${library#.}")")
    else
        echo /lib/of-the-host.so >"$root/etc/ld.so.preload"
        mkdir -p "$root/usr/lib/ssl"
        printf '%s\n' 'openssl_conf = start' 'config_diagnostics = 1' '[start]' 'alg_section = rules' \
            '[rules]' 'default_properties = fips=yes' >"$root/usr/lib/ssl/openssl.cnf"
    fi
}

list_library_folders() {
    local pid
    for pid in $(pgrep --uid "$user" --full "^$tree/"); do
        sed -n 's,^[^/]*\(/.*\)/[^/]*\.so[.0-9]*$,\1,p' "/proc/$pid/maps"
    done | sort -u
}

try_readme() {
    local commands name
    mapfile -t commands < <(sed -n 's/^\$ curl /curl -s --max-time 2 /p' "$source_folder/README.md")
    start first var
    claim "a node starts" gives '"state"' http://127.0.0.1:2113/info
    claim "the README's append succeeds" within 60 eval "${commands[0]} --fail"
    claim "its read gives the event" prints '{"total": 19.90}' eval "${commands[1]}"
    claim "its live feed too" prints '"eventType":"order-placed"' eval "${commands[2]}"
    claim "the web UI is there" gives '<title>' http://127.0.0.1:2113/web/
    claim "rillctl finds the node, and prints nothing else" \
        test "$(there rillctl read order-42 2>&1 | wc -l)" = 1
    for name in rill rill-agent rill-gateway rill.fcgi lighttpd; do
        claim "ps shows $name" within 60 prints " $name" pgrep --list-name --uid "$user" --exact "$name"
    done
    claim "their libraries are the archive's, and none is the host's" \
        test "$(list_library_folders)" = "$root$tree/lib/rill"
}

try_projection() {
    # shellcheck disable=SC2016 # JavaScript has it
    echo 'fromStream("order-42").when({$any: (state, event) => ({sum: event.data.total})})' \
        >"$root$home/sum.js"
    claim "a projection is created" within 60 there rillctl --user admin projections create sum sum.js
    claim "the host's Node.js runs it" gives 19.9 http://127.0.0.1:2113/projection/sum/state
}

try_backup() {
    claim "a backup succeeds" there rillctl backup saved --data var
    claim "so does its restore" there rillctl restore saved --to restored
    claim "the restored store is whole" there rillctl verify --data restored
    start restored restored --port 2114 --tcp off
    claim "and serves the event" gives 19.90 http://127.0.0.1:2114/streams/order-42/0
    stop restored
}

try_move_from_rill() {
    start second second --port 2114 --tcp off
    gives '"state"' http://127.0.0.1:2114/info
    claim "a move from another Rill succeeds" \
        there rillctl migrate esdb://admin@store.test:2113?tls=false --data second --verify
    claim "the new node serves the event" gives 19.90 http://127.0.0.1:2114/streams/order-42/0
    stop second
}

try_move_from_folder() {
    mkdir "$root$home/kurrentdb"
    tar -xzf "$sample" -C "$root$home/kurrentdb" --strip-components 1
    give_to_user
    start moved --db kurrentdb --insecure
    claim "a node moves into a folder that Event Store wrote" \
        gives '"entries"' http://127.0.0.1:2113/streams/poison-1 Adm1n-s3cret
    stop moved
}

# With a PKCS#12 file as Windows used to write them, which needs a module of OpenSSL.
try_cluster() {
    local n
    (cd "$root$home/certs/node" &&
        openssl pkcs12 -export -legacy -in node.crt -inkey node.key -passout pass:secret -out node.p12)
    give_to_user
    for n in 1 2 3; do
        start "node$n" --db "node$n" --cluster-size=3 --node-port="211$n" --replication-port="700$n" \
            --discover-via-dns=false --gossip-seed=127.0.0.1:2111,127.0.0.1:2112,127.0.0.1:2113 \
            --certificate-file=certs/node/node.p12 --certificate-password=secret \
            --trusted-root-certificates-path=certs/ca
    done
    claim "a cluster of three with TLS takes an event" within 60 curl -sL --location-trusted --fail \
        --cacert "$root$home/certs/ca/ca.crt" -u admin:changeit -H 'Content-Type: application/json' \
        -H 'ES-EventType: tried' -d '{"in": "three"}' https://127.0.0.1:2111/streams/shared
    for n in 1 2 3; do
        claim "node $n serves it" gives three "https://127.0.0.1:211$n/streams/shared/0"
    done
}

# BusyBox keeps its certificates as RHEL does.
try_hosts_trust() {
    local store=/etc/ssl/certs/ca-certificates.crt
    local read=(there rillctl read shared --url https://store.test:2112 --user admin)
    [[ -e $root/etc/debian_version ]] || store=/etc/pki/tls/certs/ca-bundle.crt
    claim "rillctl refuses an authority that the host does not know" prints certificate "${read[@]}"
    install -D -m 644 "$root$home/certs/ca/ca.crt" "$root$store"
    claim "and trusts one in $store" prints three "${read[@]}"
}

trap '(($? == 0)) || tail -n 20 "$root"/tmp/printed "$root"/tmp/*.log >&2' EXIT
enter_root
unpack
make_host_foreign
try_readme
[[ ! -e $root/usr/bin/node ]] || try_projection
try_backup
try_move_from_rill
stop first
[[ ! -e $sample ]] || try_move_from_folder
try_cluster
try_hosts_trust
stop node1 node2 node3
