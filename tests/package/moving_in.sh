#!/bin/bash
# Moves in from KurrentDB on a clean machine (machine.sh) that has only Rill's packages,
# by the commands that the README and the manual print: on its folder, alone and as
# three, from a running server, and from a folder into the package's node.  As root;
# nothing outside FOLDER changes.  PACKAGE is in dist/, as make deb left it.
#
# usage: moving_in.sh PACKAGE.deb FOLDER [RELEASE]
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
package=$(realpath "${1:?which package?}")
folder=$(realpath -m "${2:?in which folder?}")
release=${3:-bookworm}
source_folder=$(realpath "$(dirname "$0")/../..")
sample=$source_folder/../shared/kurrentdb/source-db.tar.gz
db=/var/lib/kurrentdb
units=(rill-agent rill-fcgi.socket rill-fcgi rill-lighttpd rill-gateway rill-projector)

printed() { # PAGE START; the lines that start so
    grep "^ *$2" "$source_folder/$1"
}

type_printed() { # PAGE START
    local commands
    commands=$(printed "$@") && type_as_root "$commands"
}

start_unit() { # NAME COMMAND
    inside systemd-run -q --unit "$1" sh -c "exec $2"
}

write_folder() { # PATH
    inside rm -rf "$1"
    PYTHONPATH=$source_folder/tests/support python3 -B -c '
import pathlib, sys
from chunks import Event, Volume
with Volume(pathlib.Path(sys.argv[1])) as volume:
    volume.append("order-1", Event(data={"from": "KurrentDB"}))' "$machine/root$1"
    inside chown -R kurrent: "$1"
    inside chmod 700 "$1"
}

write_kurrentdbs_settings() {
    start_unit certificate "rill --db $db --dev --port 2120 --tcp off"
    within 60 gives KurrentDB https://localhost:2120/streams/order-1/0
    inside systemctl stop certificate
    inside install -d -m 700 -o kurrent /etc/kurrentdb
    inside cp -a "$db/rill/certificates" /etc/kurrentdb/certs
    printf '%s\n' "Db: $db" 'RunProjections: All' 'CertificateFile: /etc/kurrentdb/certs/node.crt' \
        'CertificatePrivateKeyFile: /etc/kurrentdb/certs/node.key' \
        'TrustedRootCertificatesPath: /etc/kurrentdb/certs' >"$machine/root/etc/kurrentdb/kurrentdb.conf"
}

gives() { # PATTERN URL [PASSWORD]
    inside curl -s --fail --max-time 30 --cacert "$db/rill/certificates/ca.crt" \
        -u "admin:${3-changeit}" -H 'Accept: application/json' "$2" >"$machine/answer" &&
        grep -q "$1" "$machine/answer"
}

has_event() { # URL
    within 60 gives KurrentDB "$1/streams/order-1/0"
}

install_packages() {
    make_machine "$folder/$release" "$folder/moving-in"
    cp "$package" "$machine/root/root/rill.deb"
    cp "$(dirname "$package")"/rill-projections_*_all.deb "$machine/root/root/projections.deb"
    fetch_packages /root/{rill,projections}.deb ca-certificates
    start_machine
    install_inside /root/{rill,projections}.deb ca-certificates
    inside useradd --system --user-group kurrent
}

try_alone() {
    echo "== the README's command on KurrentDB's folder"
    write_folder "$db"
    claim "beside the package's node, it names that" \
        grep -q 'in use.*rill-gateway' <(inside timeout 60 sh -c "exec $in_place" 2>&1)
    type_printed docs/moving-in.md 'sudo systemctl disable'
    start_unit alone "$in_place"
    claim "without that node, it serves the event" has_event https://localhost:2113
    claim "rillctl finds the store" grep -q KurrentDB <(inside rillctl export --data "$db")
    inside systemctl stop alone
    claim "and finds it whole after a stop" inside rillctl verify --data "$db"
    claim "all files are KurrentDB's user's" test -z "$(inside find "$db" ! -user kurrent)"
}

# The sample's checkpoint of the projection has counted only 41.
try_real_folder() {
    echo "== the same on a folder that Event Store wrote"
    inside find "$db" -mindepth 1 -delete
    tar -xzf "$sample" -C "$machine/root$db" --strip-components 1
    inside chown -R kurrent: "$db"
    start_unit real "$in_place"
    claim "its password reads its events" \
        within 60 gives . https://localhost:2113/streams/poison-1/0 Adm1n-s3cret
    claim "its projection resumes" \
        within 60 gives '"n": *45\>' https://localhost:2113/projection/totals/state Adm1n-s3cret
    inside systemctl stop real
}

try_three() {
    local n
    echo "== three nodes on the folders of a cluster"
    write_folder "$db"
    for n in 1 2 3; do
        inside cp -a "$db" "$db$n"
        start_unit "node$n" "rill --db $db$n --insecure --cluster-size=3 --node-port=211$n \
            --replication-port=700$n --discover-via-dns=false \
            --gossip-seed=127.0.0.1:2111,127.0.0.1:2112,127.0.0.1:2113"
    done
    for n in 1 2 3; do
        claim "node $n serves the event" has_event "http://127.0.0.1:211$n"
    done
    claim "they take a new one" within 60 inside curl -sL --fail -d '{}' -H 'ES-EventType: tried' \
        -H 'Content-Type: application/json' http://127.0.0.1:2111/streams/order-1
    inside systemctl stop node{1,2,3}
}

start_empty_node() {
    inside systemctl stop "${units[@]}"
    inside find /var/lib/rill -mindepth 1 -delete
    inside systemctl start "${units[@]}"
    within 60 inside curl -s --fail http://127.0.0.1:2113/health/live
}

try_copying_folder() {
    echo "== from the folder into the package's node"
    start_empty_node
    claim "rillctl reads the member's folder" type_printed docs/moving-in.md 'sudo rillctl switch choose'
    claim "the manual's commands succeed" \
        type_printed docs/moving-in.md 'sudo rillctl migrate'
    claim "the node serves the event" has_event http://127.0.0.1:2113
}

# The certificate and its key are closed to Rill's users.
try_kurrentdbs_settings() {
    echo "== the package's node with KurrentDB's settings"
    write_kurrentdbs_settings
    claim "rillctl writes them" type_printed docs/moving-in.md 'sudo rillctl switch settings'
    type_printed docs/moving-in.md 'sudo systemctl restart'
    claim "the node serves the event over TLS" has_event https://localhost:2113
    claim "and has no problem" within 60 inside rillctl status --check
    inside mv /etc/rill/rill.json{.before-switch,}
    inside mv /etc/default/rill-gateway{.before-switch,}
    inside rm -r /etc/kurrentdb
}

# Another Rill plays the old server.
try_copying_server() {
    local command
    echo "== from a running server into the package's node"
    start_empty_node
    echo '127.0.0.2 old' >>"$machine/root/etc/hosts"
    start_unit old "rill --db $db --dev --listen 127.0.0.2 --tcp off --set url=https://old:2113"
    claim "the old server has the event" has_event https://old:2113
    inside install -m 644 "$db/rill/certificates/ca.crt" /usr/local/share/ca-certificates
    inside update-ca-certificates >/dev/null 2>&1
    command=$(printed README.md 'rillctl switch follow')
    command=${command/--closed/} # which is refused when the source is a Rill
    claim "the README's command succeeds" type_as_root "RILL_PASSWORD=changeit $command"
    claim "the service follows" has_event http://127.0.0.1:2113
    claim "the switch succeeds" type_printed docs/moving-in.md 'sudo rillctl switch over'
    claim "the node takes an event" inside curl -sL --fail -u admin:changeit -d '{"from":"Rill"}' \
        -H 'ES-EventType: tried' -H 'Content-Type: application/json' http://127.0.0.1:2113/streams/order-1
    claim "the service mirrors it" within 60 gives Rill https://old:2113/streams/order-1/1
    claim "turning back succeeds" type_printed docs/way-back.md 'sudo rillctl switch back'
}

clean_up() {
    (($? == 0)) || [[ -z ${keeper-} ]] || inside journalctl --quiet --lines 60 >&2 || true
    remove_machine
}

trap clean_up EXIT
in_place=$(printed README.md 'rill --db')
make_bootable_base "$release" "$folder/$release"
install_packages
try_alone
[[ ! -d $source_folder/../shared ]] || try_real_folder
try_three
try_copying_folder
try_kurrentdbs_settings
try_copying_server
claim "nothing has failed" nothing_failed
