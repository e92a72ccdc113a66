#!/bin/bash
# Installs Rill's Debian packages on clean machines of a release, each booted by its
# own systemd (machine.sh): a first event, from outside by a name, a projection, a
# reboot, restarts, a cluster, backup and restore, an erasure, rill in place of the units,
# other web servers, a taken port, upgrades from a released package
# with its own web server and with one of its administrator's, removal.  As root; nothing
# outside FOLDER changes, where what takes long to make is kept for the next time.
# PACKAGE is in dist/, as make deb left it.  --first ends before the other web servers.
#
# usage: clean_root.sh [--first] PACKAGE.deb FOLDER [RELEASE [RELEASED.deb]]
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
only_first=
[[ ${1-} != --first ]] || { only_first=yes && shift; }
package=$(realpath "${1:?which package?}")
projections=$(ls "$(dirname "$package")"/rill-projections_*_all.deb)
folder=$(realpath -m "${2:?in which folder?}")
release=${3:-bookworm}
released=${4:+$(realpath "$4")}
base=http://127.0.0.1:2113
features=/event_store.client.server_features.ServerFeatures/GetSupportedMethods
pages=$(realpath "$(dirname "$0")/../../docs")

new_machine() { # PACKAGE [OTHER...]; its packages are fetched, not installed
    remove_machine
    make_machine "$folder/$release" "$folder/machine"
    cp "$1" "$machine/root/root/rill.deb"
    cp "$package" "$machine/root/root/next.deb"
    cp "$projections" "$machine/root/root/projections.deb"
    fetch_packages /root/rill.deb
    (($# == 1)) || fetch_packages /root/rill.deb "${@:2}"
    [[ $1 == "$package" ]] || fetch_packages /root/next.deb
    start_machine
}

answers() {
    within 30 inside curl -s --fail -o /dev/null "$base/streams/\$all" \
        -u admin:changeit
}

append() { # STREAM [URL]
    inside curl -s -i "${2-$base}/streams/$1" -H 'ES-EventType: tried' \
        -H "ES-EventId: $(</proc/sys/kernel/random/uuid)" -H 'Content-Type: application/json' \
        -d '{"n": 1}'
}

writes() {
    answers && grep -q '^HTTP/1.1 201' <(append first)
}

reads() {
    answers && inside curl -s --fail "$base/streams/first/0" \
        -H 'Accept: application/json' | grep -q '"n"'
}

serves_ui() {
    grep -qi '<!doctype html>' <(inside curl -s --fail "$base/web/")
}

# The first call of every client of KurrentDB, with an empty message.
speaks_grpc() { # PORT
    # shellcheck disable=SC2016 # the inner shell has it
    within 30 inside sh -c 'printf "\0\0\0\0\0" | curl -s -i --http2-prior-knowledge \
        -H "Content-Type: application/grpc" -H "TE: trailers" --data-binary @- \
        --output - "$1" | grep -aqi "grpc-status: 0"' call "http://127.0.0.1:$1$features"
}

make_projection() { # NAME SOURCE
    inside curl -s --fail-with-body -u admin:changeit "$base/projections/continuous?name=$1" \
        -H 'Content-Type: application/javascript' -d "$2" >"$machine/log"
}

has_counted() { # EVENTS
    inside curl -s -u admin:changeit "$base/projection/counted/state" \
        >"$machine/log" && grep -q "\"seen\": *$1\>" "$machine/log"
}

# Of the stream first; rill-projector may have begun just now.
counts() { # EVENTS
    # shellcheck disable=SC2016 # JavaScript has it
    within 60 make_projection counted 'fromStream("first").when({
        $any: (state) => ({seen: (state.seen || 0) + 1})})' &&
        within 60 has_counted "$1" || ! cat "$machine/log" >&2
}

# A webhook that posts the stream first to another stream of the same node.
delivers() {
    local connectors=(inside env RILL_PASSWORD=changeit rillctl --user admin connectors)
    "${connectors[@]}" create echo http-sink "url=$base/streams/echoed" format=cloudEvents \
        subscription:filter:expression=^first "signature:secret=whsec_$(printf %032d 0)" &&
        "${connectors[@]}" start echo 0 &&
        within 60 inside curl -sf -o /dev/null "$base/streams/echoed/0" &&
        "${connectors[@]}" stop echo
}

is_on() { # UNIT
    inside systemctl is-active --quiet "$1" &&
        inside systemctl is-enabled --quiet "$1"
}

is_off() {
    ! inside systemctl is-active --quiet "$1" &&
        ! inside systemctl is-enabled --quiet "$1"
}

port_80_is_closed() {
    inside ss -Hltn | grep -q ':2113 ' && ! inside ss -Hltn | grep ':80 ' >&2
}

# The package's folder, by the line that docs/install.md has.
add_repository() {
    cp -r "$(dirname "$package")" "$machine/root/srv/rill"
    claim "the checksums are right" inside sh -c 'cd /srv/rill && sha256sum --quiet -c SHA256SUMS'
    echo 'deb [trusted=yes] file:/srv/rill ./' >"$machine/root/etc/apt/sources.list.d/rill.list"
    inside apt-get -q update -o Dir::Etc::SourceList=/dev/null -o APT::Get::List-Cleanup=0 \
        --error-on=any >"$machine/log"
}

reboot_machine() {
    stop_machine
    start_machine
}

# By a name that only the client knows, from a network of its own.
append_from_outside() {
    local client pid status
    unshare --net sleep 60 &
    client=$!
    pid=$(first_process)
    until [[ ! /proc/$client/ns/net -ef /proc/$$/ns/net ]]; do sleep 0.01; done
    nsenter --target "$pid" --net ip link add outside type veth \
        peer name machine netns "$client"
    nsenter --target "$pid" --net ip address add 192.0.2.1/24 dev outside
    nsenter --target "$pid" --net ip link set outside up
    nsenter --target "$client" --net ip address add 192.0.2.2/24 dev machine
    nsenter --target "$client" --net ip link set machine up
    nsenter --target "$client" --net curl -s -i --max-time 30 \
        --resolve events.example:2113:192.0.2.1 \
        http://events.example:2113/streams/outside -H 'ES-EventType: tried' \
        -H "ES-EventId: $(</proc/sys/kernel/random/uuid)" -d '{}' -H 'Content-Type: application/json' |
        grep -q '^Location: http://events.example:2113/streams/outside/0' &&
        status=0 || status=1
    kill "$client"
    return "$status"
}

try_installation() {
    echo "== a new installation on $release"
    new_machine "$package" /root/projections.deb nginx-light apache2
    add_repository
    install_inside rill rill-projections
    claim "the package says where the node is" grep -q "web UI  *$base/" "$machine/log"
    claim "and how to sign in" grep -q 'admin.*changeit' "$machine/log"
    claim "nothing listens on port 80" port_80_is_closed
    claim "a node answers and takes a first event" writes
    claim "clients that speak gRPC use the same port" speaks_grpc 2113
    claim "the UI is served" serves_ui
    claim "its web server and its gateway have a user of their own" test \
        "$(inside ps -C lighttpd,rill-gateway -o user:20= | sort -u)" = rill-gateway
    claim "the data are the user's alone" test \
        "$(inside stat -c '%U %G %a' /var/lib/rill)" = 'rill rill 750'
    claim "a projection counts" counts 1
    claim "a connector delivers" delivers
    claim "rillctl finds the store whole" inside setpriv --reuid rill \
        --regid rill --clear-groups rillctl verify
    claim "nothing has failed" nothing_failed
    reboot_machine
    claim "after a reboot it answers" reads
    claim "and port 80 is still closed" port_80_is_closed
    listen_on 0.0.0.0:2113
    claim "it answers" answers
    claim "it is reached from outside, and links have that name" \
        append_from_outside
}

pings() { # [PORT]
    inside curl -s --fail --max-time 30 -o /dev/null "http://127.0.0.1:${1-2113}/ping"
}

# The inodes of the gateway's sockets.
list_ports() {
    inside ss -Hltne '( sport = 2113 or sport = 1113 )' 2>/dev/null |
        grep -o 'ino:[0-9]*' | sort
}

keeps_ports() { # ARGUMENT of systemctl...
    local before
    before=$(list_ports) && inside systemctl "$@" rill-gateway && within 30 pings &&
        [[ $(list_ports) == "$before" ]]
}

listen_on() { # ADDRESS:PORT
    inside sed -i "s/^LISTEN=.*/LISTEN=$1/" /etc/default/rill-gateway
    inside systemctl restart rill-gateway
}

agent_says() { # PATTERN
    inside systemctl show -P StatusText rill-agent | grep -q "$1"
}

try_readiness() {
    local units=(rill-projector rill-gateway rill-lighttpd rill-fcgi.socket rill-fcgi rill-agent)
    echo "== readiness, and the gateway's ports"
    inside systemctl stop "${units[@]}"
    claim "a stop closes the ports" not list_ports
    inside systemctl start "${units[@]}"
    claim "the first request after a start is answered" pings
    claim "the agent reports its store" within 30 agent_says 'is open'
    claim "the ports stay open through a restart" keeps_ports restart
    claim "and through a crash" keeps_ports kill --signal KILL
    claim "and through a reload" keeps_ports reload
    listen_on 127.0.0.1:2200
    claim "LISTEN moves the port" pings 2200
    claim "and the old one is closed" test -z "$(inside ss -Hltn 'sport = 2113')"
    claim "an invalid LISTEN fails the start" not listen_on nowhere 2>/dev/null
    claim "and leaves no port open" within 30 not list_ports
    listen_on 127.0.0.1:2113
    claim "nothing has failed" nothing_failed
}

# Each request has a connection of its own, and prints how it ended.
# shellcheck disable=SC2016 # the inner shell has them
client='until [ -e /run/upgraded ]; do
    curl -sSL -o /dev/null -w "%{http_code}\n" -H "ES-EventType: tried" --json {} "$@" 2>&1
done'

invocation_of() { # UNIT
    inside systemctl show -P InvocationID "$1"
}

try_upgrade_under_load() {
    local how clients=() socket worker
    socket=$(invocation_of rill-fcgi.socket) worker=$(invocation_of rill-fcgi)
    echo "== an upgrade while clients append"
    for how in --http1.1 --http1.1 --http2-prior-knowledge; do
        inside sh -c "$client" client "$how" "$base/streams/upgrade/incoming/$(</proc/sys/kernel/random/uuid)" \
            >>"$machine/answers" &
        clients+=($!)
    done
    install_inside --reinstall /root/next.deb
    inside touch /run/upgraded
    wait "${clients[@]}"
    claim "the worker is a new one" test "$(invocation_of rill-fcgi)" != "$worker"
    claim "its socket has stayed open" test "$(invocation_of rill-fcgi.socket)" = "$socket"
    claim "clients were answered" grep -qx 201 "$machine/answers"
    claim "and none failed" not grep -vx 201 "$machine/answers"
}

try_journal() {
    echo "== the journal and the metrics"
    claim "a warning has its priority" \
        grep -q ' warn users: ' <(inside journalctl -u rill-fcgi -p warning)
    claim "and so has the rest" not grep ' info ' <(inside journalctl -u 'rill-*' -p warning)
    claim "one scrape has the gateway's series" \
        grep -q ^rill_gateway_calls <(inside curl -s "$base/metrics")
}

try_socket_unit() {
    echo "== the gateway behind a socket unit"
    inside systemctl stop rill-gateway
    printf '[Socket]\nListenStream=127.0.0.1:2113\n' |
        inside tee /run/systemd/system/rill-gateway.socket >/dev/null
    inside systemctl daemon-reload
    inside systemctl start rill-gateway.socket
    claim "a request starts it" pings
    inside systemctl stop rill-gateway.socket rill-gateway
    inside rm /run/systemd/system/rill-gateway.socket
    inside systemctl daemon-reload
    inside systemctl start rill-gateway
}

try_gateway_config() {
    local certs=/etc/rill/certs
    echo "== the gateway and rill.json"
    inside cp -p /etc/rill/rill.json /root/plain.json
    inside sh -c 'chgrp rill /etc/rill/rill.json && chmod 640 /etc/rill/rill.json'
    claim "it starts although it cannot read the file" keeps_ports restart
    claim "and survives a reload" keeps_ports reload
    KEY_OWNER=$(inside id -u rill-gateway) "$pages/../deploy/make-certificates.sh" \
        "$machine/root$certs" node
    cat >"$machine/root/etc/rill/rill.json" <<JSON
{"data": "/var/lib/rill",
 "tls": {"certificate_file": "certs/node/node.crt", "key_file": "certs/node/node.key"}}
JSON
    claim "but not if that asks for TLS" not inside systemctl restart rill-gateway 2>/dev/null
    inside chmod 644 /etc/rill/rill.json
    inside systemctl restart rill-gateway
    claim "it serves TLS once it can" inside curl -s --fail -o /dev/null \
        --cacert "$certs/ca/ca.crt" https://localhost:2113/ping
    claim "other sites cannot read its key" \
        inside runuser -u www-data -- test ! -r "$certs/node/node.key"
    inside mv /root/plain.json /etc/rill/rill.json
    inside rm -r "$certs"
    inside systemctl restart rill-gateway
}

# A ReadReq for the first event of $user-admin.
account_read='\0\0\0\0\x1d\x0a\x1b\x0a\x11\x0a\x0d\x1a\x0b\x24user-admin\x1a\0\x28\x01\x42\0\x4a\x02\x12\0'

reading_an_account_gives() { # PORT STATUS
    printf %b "$account_read" | inside curl -si --http2-prior-knowledge --data-binary @- \
        -H 'Content-Type: application/grpc' -H 'TE: trailers' --output - \
        "http://127.0.0.1:$1/event_store.client.streams.Streams/Read" >"$machine/log" &&
        grep -aq "grpc-status: $2" "$machine/log"
}

try_trust() {
    echo "== whom the worker trusts"
    inside sed -i 's/^OPTIONS=.*/OPTIONS=--insecure/' /etc/default/rill-gateway
    inside systemctl restart rill-gateway
    claim "the gateway can be insecure" reading_an_account_gives 2113 0
    claim "nothing that it or lighttpd said was ignored" \
        not grep 'trust: ' <(inside journalctl -u rill-fcgi)
    inside systemd-run -q --unit other-site --uid www-data rill-gateway --insecure \
        --listen 127.0.0.1:2300 --tcp off --workers /run/rill/fcgi.socket
    claim "one that www-data runs cannot" within 30 reading_an_account_gives 2300 7
    claim "nor can that user reach lighttpd" \
        inside runuser -u www-data -- test ! -w /run/rill-lighttpd/http.socket
    inside sed -i 's/^OPTIONS=.*/OPTIONS=/' /etc/default/rill-gateway
    inside systemctl stop other-site rill-gateway rill-lighttpd

    # As an installation was before the gateway had its user.
    inside deluser --quiet --system rill-gateway
    inside install -m 640 -g www-data /dev/null /etc/rill/rill.key
    install_inside --reinstall /root/next.deb
    claim "an upgrade takes a key away from www-data" test \
        "$(inside stat -c '%U %G %a' /etc/rill/rill.key)" = 'root rill-gateway 640'
    claim "and the node answers" reads
    inside rm /etc/rill/rill.key
}

# Two nodes on the loopback address that share a secret.
configure_node() { # FILE DATA PORT URL
    cat >"$machine/root$1" <<JSON
{"data": "$2", "url": "$4", "cluster": {
  "listen": "127.0.0.1:$3", "secret_file": "/etc/rill/secret",
  "nodes": [{"listen": "127.0.0.1:7001", "url": "$base"},
            {"listen": "127.0.0.1:7002", "url": "http://127.0.0.1:2213"}]}}
JSON
}

has_replica() {
    inside rillctl cluster 2>&1 | grep -qw replica
}

# The other node is only an agent, in a copy of the unit.
try_cluster() {
    echo "== a cluster with a secret, under the agent's unit"
    inside cp /etc/rill/rill.json /root/alone.json
    inside sh -c 'head -c 32 /dev/urandom | base64 |
        install -m 640 -g rill /dev/stdin /etc/rill/secret'
    configure_node /etc/rill/rill.json /var/lib/rill 7001 "$base"
    configure_node /etc/rill/other.json /var/lib/other 7002 http://127.0.0.1:2213
    inside sh -c 'sed "s/rill.json/other.json/; s/^StateDirectory=.*/StateDirectory=other/" \
        /lib/systemd/system/rill-agent.service >/run/systemd/system/other.service'
    inside systemctl daemon-reload
    claim "a node starts without a quorum" inside timeout 60 systemctl restart rill-agent
    claim "and its package installs" install_inside --reinstall /root/next.deb
    inside systemctl start other
    claim "the other node joins" within 60 has_replica
    claim "the event is there" reads
    claim "another is written" within 30 writes
    inside systemctl stop other
    inside cp /root/alone.json /etc/rill/rill.json
    inside rm -r /etc/rill/{secret,other.json} /var/lib/other
    inside systemctl restart rill-agent
    claim "without its cluster section the node runs alone" within 30 writes
    claim "nothing has failed" nothing_failed
}

# The first commands that a page shows under a heading, by root.
do_as_shown() { # PAGE HEADING
    local commands
    commands=$(sed -n "1,/^## $2\$/d"';/^```sh$/,/^```$/{ /^```$/q; /^```/!p; }' "$pages/$1")
    type_as_root "$commands"
}

# What cron would.
carry_out_job() { # FILE
    local job words
    job=$(inside cat "$1")
    read -r -a words <<<"${job%% >*}"
    inside setpriv --reuid "${words[5]}" --regid "${words[5]}" --clear-groups \
        "${words[@]:6}"
}

try_backup() {
    echo "== backup and restoring, as docs/operations.md has them"
    inside mkdir -p /etc/cron.d # a small Debian 13 has no cron
    do_as_shown operations.md "Backing up"
    claim "the job makes a backup" eval \
        "carry_out_job /etc/cron.d/rill | grep 'a full backup'"
    claim "and adds to it" eval \
        "carry_out_job /etc/cron.d/rill | grep 'an incremental backup'"
    do_as_shown operations.md "Restoring a backup"
    claim "the event is there" reads
    claim "another is written" writes
    claim "the projection has resumed" within 60 has_counted "$(inside rillctl read first | wc -l)"
    claim "the old folder can be checked in its new place" \
        grep -q 'pages of all tables: no faults' <(inside rillctl verify --data /var/lib/rill.old)
    claim "nothing has failed" nothing_failed
}

try_continuous_backup() {
    local moment events
    echo "== continuous backup, as docs/continuous-backup.md and restoring.md have it"
    do_as_shown continuous-backup.md "Turning it on"
    claim "a snapshot is taken" within 60 inside rillctl restore /backup/continuous --dry-run
    do_as_shown continuous-backup.md "Checking that it works"
    events=$(inside rillctl read first | wc -l)
    moment=$(date --utc +%FT%T.%NZ)
    claim "a mistake is made" writes
    type_as_root "moment=$moment
$(sed -n '/^```sh$/,/^```$/{ /^```/!p; }' "$pages/restoring.md")"
    claim "the node serves" reads
    claim "the mistake is undone" test "$(inside rillctl read first | wc -l)" = "$events"
    claim "another is written" writes
    claim "the projection has resumed" within 60 has_counted "$((events + 1))"
    claim "nothing has failed" nothing_failed
}

try_erasure() {
    local steps event
    echo "== erasing a customer, as docs/erasure.md has it"
    event='"eventId": "'$(</proc/sys/kernel/random/uuid)'", "eventType": "joined",
        "data": {"mail": "ann@example.com"}, "metadata": {"$tags": ["customer:7"]}'
    inside curl -s --fail "$base/streams/{customer-7,order-1}" -d "[{$event}]" \
        -H 'Content-Type: application/vnd.eventstore.events+json' >/dev/null
    claim "the address is in the files" inside grep -rqa ann@example.com /var/lib/rill
    steps=$(sed -n '/^## Erasing a customer$/,/^## /p' "$pages/erasure.md" |
        sed -n '/```sh$/,/```$/{ /```/!p; }')
    claim "the steps succeed" type_as_root "export RILL_PASSWORD=changeit; $steps"
    claim "then it is in no file, nor in the shared memory" \
        not inside grep -Rqas ann@example.com /var/lib/rill
    claim "other events stay" reads
}

# The units' store, by rill(1) and then by the units again.
try_by_hand() {
    local units=(rill-projector rill-gateway rill-lighttpd rill-fcgi.socket rill-fcgi rill-agent)
    echo "== rill in place of the units"
    inside systemctl stop "${units[@]}"
    inside systemd-run -q --unit by-hand rill /var/lib/rill
    claim "it serves their store" reads
    claim "and writes" writes
    inside systemctl stop by-hand
    claim "it stopped as it should" nothing_failed
    inside systemctl start "${units[@]}"
    claim "so do the units, afterwards" reads
    claim "no file has another owner" test -z \
        "$(inside find /var/lib/rill ! -user rill)"
}

# Each stands in front of Rill by its example, where that belongs.
try_other_fronts() {
    local examples=/usr/share/doc/rill/examples modules
    echo "== other web servers"
    do_as_shown web-servers.md "Replacing the bundled lighttpd"
    claim "nobody answers" not inside curl -s -o /dev/null "$base/ping"
    claim "but the gateway" speaks_grpc 2115

    inside cp $examples/lighttpd-debian.conf \
        /etc/lighttpd/conf-available/50-rill.conf
    inside lighty-enable-mod rill >/dev/null
    inside systemctl restart lighttpd
    claim "Debian's lighttpd serves it" writes
    claim "and the UI" serves_ui
    inside systemctl disable --now -q lighttpd

    install_inside nginx-light
    inside cp $examples/nginx.conf /etc/nginx/sites-available/rill
    inside ln -s ../sites-available/rill /etc/nginx/sites-enabled/rill
    inside systemctl restart nginx
    claim "nginx serves it" writes
    claim "and the UI" serves_ui
    inside systemctl disable --now -q nginx

    install_inside apache2
    inside cp $examples/apache.conf /etc/apache2/sites-available/rill.conf
    # As the example itself says.
    mapfile -t modules < <(inside sed -n \
        's/^#  *a2enmod \(.*\); a2ensite rill/\1/p' $examples/apache.conf |
        xargs -n 1)
    inside a2enmod -q "${modules[@]}" >/dev/null
    inside a2ensite -q rill >/dev/null
    inside systemctl restart apache2
    claim "Apache serves it" writes
    claim "and the UI" serves_ui
    reboot_machine
    claim "after a reboot, too" reads
    claim "nothing has failed" nothing_failed
}

try_removal() {
    echo "== upgrade to the same version, removal"
    inside sed -i 's/"threads": 32/"threads": 16/' /etc/rill/rill.json
    install_inside --reinstall /root/next.deb
    claim "rill.json is left alone" \
        inside grep -q '"threads": 16' /etc/rill/rill.json
    claim "what was turned off stays off" is_off rill-lighttpd
    inside apt-get -q -y remove rill >/dev/null 2>&1
    claim "removal leaves rill.json" inside test -e /etc/rill/rill.json
    claim "and nothing that runs" not inside pgrep -x 'rill.*'
    claim "purging says that the events are left" eval \
        "inside dpkg --purge rill | grep -q '/var/lib/rill and its events are'"
    claim "purging removes what is in /etc" not inside sh -c \
        'test -e /etc/rill || test -e /etc/default/rill-gateway'
    claim "nothing has failed" nothing_failed
    install_inside /root/next.deb
    claim "a new installation finds the events" reads
    inside apt-get -q -y purge rill >/dev/null 2>&1
    inside sh -c 'rm -r /var/lib/rill; install -d -o rill -g rill /var/lib/rill'
    install_inside /root/next.deb
    inside sh -c 'systemctl stop rill-agent rill-fcgi; rm -rf /var/lib/rill/*'
    inside apt-get -q -y purge rill >/dev/null 2>&1
    claim "without events the user goes as well" not inside id -u rill
    claim "and the gateway's" not inside id -u rill-gateway
}

try_taken_port() {
    echo "== an installation where port 2113 is taken"
    new_machine "$package"
    install_inside lighttpd
    inside sed -i 's/^server.port .*/server.port = 2113/' \
        /etc/lighttpd/lighttpd.conf
    inside systemctl restart lighttpd
    install_inside /root/rill.deb
    claim "Rill says that it takes another" grep -q 'listens on port 2114' \
        "$machine/log"
    reboot_machine
    claim "who has the port keeps it" is_on lighttpd
    claim "Rill answers on the other" speaks_grpc 2114
    claim "also by HTTP" inside curl -s --fail -o /dev/null http://127.0.0.1:2114/ping
    claim "nothing has failed" nothing_failed
}

try_without_lighttpd() {
    echo "== an installation beside nginx, without lighttpd"
    new_machine "$package" nginx-light
    install_inside nginx-light
    install_inside /root/rill.deb
    claim "there is no lighttpd" not inside test -e /usr/sbin/lighttpd
    claim "workers listen" inside test -S /run/rill/fcgi.socket
    reboot_machine
    claim "the gateway serves gRPC at the usual port" speaks_grpc 2113
    claim "nothing has failed" nothing_failed
}

# With the web server that it came with; before 0.2 there was none.
try_upgrade() {
    echo "== an upgrade from $(basename "$released")"
    new_machine "$released"
    install_inside /root/rill.deb
    claim "the released version takes an event" writes
    install_inside /root/next.deb
    claim "Rill says where the gateway is" grep -q 'connect to port 2114' \
        "$machine/log"
    claim "the event is there, at the same port" reads
    claim "clients that speak gRPC use another" speaks_grpc 2114
    claim "where others are told of the first" eval \
        "inside curl -s http://127.0.0.1:2114/ping | grep 'at $base'"
    reboot_machine
    claim "after a reboot all is so" eval 'reads && speaks_grpc 2114'
    claim "nothing has failed" nothing_failed
}

# As the released documentation says: lighttpd, with the installed example.
try_upgrade_behind_another() {
    echo "== the same behind a web server of the administrator's"
    new_machine "$released" lighttpd
    install_inside /root/rill.deb lighttpd
    inside sh -c 'cat >/etc/systemd/system/front.service <<UNIT
[Service]
ExecStart=/usr/sbin/lighttpd -D -f /usr/share/doc/rill/examples/lighttpd.conf
[Install]
WantedBy=multi-user.target
UNIT'
    inside systemctl disable --now -q rill-lighttpd
    inside systemctl enable --now -q front
    claim "the released version takes an event" writes
    install_inside /root/next.deb
    claim "the event is there" reads
    claim "the administrator's web server is in front" is_on front
    claim "Rill's own is off" is_off rill-lighttpd
    reboot_machine
    claim "after a reboot all is so" reads
    claim "with the same web server" is_on front
    claim "clients that speak gRPC have a port" speaks_grpc 2114
    claim "nothing has failed" nothing_failed
    inside systemctl disable --now -q front
    inside systemctl enable --now -q rill-lighttpd
    claim "Rill's own can take over" reads
    claim "the store is whole" inside setpriv --reuid rill --regid rill \
        --clear-groups rillctl verify
}

trap remove_machine EXIT
make_bootable_base "$release" "$folder/$release"
try_installation
try_readiness
try_journal
try_upgrade_under_load
try_socket_unit
try_gateway_config
try_trust
try_cluster
try_backup
try_continuous_backup
try_erasure
inside sed -i /backup_url/d /etc/rill/rill.json
try_by_hand
[[ -z $only_first ]] || exit 0
try_other_fronts
try_removal
try_taken_port
try_without_lighttpd
[[ -z $released ]] || {
    try_upgrade
    try_upgrade_behind_another
}
