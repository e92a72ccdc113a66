#!/bin/bash
# Follows docs/from-source.md on clean machines (machine.sh) whose Apache or lighttpd
# already has a site: one node, a reboot, three nodes, TLS, removal.  A user with sudo
# types every block of commands as it is printed, and one that is left over fails the test.
# As root; nothing outside FOLDER changes, where what takes long to make is kept for the
# next time.
#
# BUILD is a build for this release of Debian, with the default prefix.  It stands in
# for the page's first block, and its make for `sudo make uninstall`.  With --compile in
# its place those are run as printed too, which takes minutes.  Beside that, the test
# sets `me`, copies the secret, types the password, and brings a certificate.
#
# usage: from_source.sh BUILD|--compile FOLDER [apache2|lighttpd...]
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
build=
[[ ${1:?which build?} == --compile ]] || build=$(realpath "$1")
folder=$(realpath -m "${2:?in which folder?}")
servers=("${@:3}")
(($# > 2)) || servers=(apache2 lighttpd)
source_folder=$(realpath "$(dirname "$0")/../..")
page=$source_folder/docs/from-source.md
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
password=not-changeit
work=$folder/from-source
declare -A keepers=() runs=()
declare -A choice=([apache2]=1 [lighttpd]=2) # where a section has a block for each

# The page's blocks as files: "HEADING.N.sh", and "HEADING.N.text" for what that prints.
split_page() {
    mkdir -p "$work/blocks" "$work/typed"
    awk -v folder="$work/blocks" '
        /^```$/ { file = ""; next }
        file { print >file; next }
        /^#+ / { sub(/^#+ /, ""); heading = $0; n = 0 }
        /^```/ { kind = substr($0, 4); n += kind != "text"
                 file = folder "/" heading "." n "." kind }' "$page"
}

on() { # NUMBER of a machine
    machine=$work/$server.$1
    keeper=${keepers[$1]-}
}

on_each() { # COMMAND...
    local number
    for number in 1 2 3; do
        on "$number"
        "$@" || return 1
    done
    on 1
}

type_in() { # COMMANDS
    inside runuser -u user -- env HOME=/home/user bash -euo pipefail -c "cd ~/rill
        $1" >"$machine/log" 2>&1 || {
        cat "$machine/log" >&2
        return 1
    }
}

block() { # HEADING.N
    touch "$work/typed/$1.sh"
    cat "$work/blocks/$1.sh"
}

# `set -e` overlooks a failure before &&.
follow() { # HEADING.N [SCRIPT of sed]
    local commands
    commands=$(block "$1" | sed "s/ && /; /g; ${2-}") && type_in "$commands"
}

# Whether the last block printed the lines that the page shows below it.
printed() { # HEADING.N [SCRIPT of sed]
    local missing
    touch "$work/typed/$1.text"
    missing=$(comm -23 <(sed "/^\.\.\.$/d; ${2-}" "$work/blocks/$1.text" | sort) \
        <(tr -d '\r' <"$machine/log" | sed 's/ $//' | sort)) && [[ -z $missing ]] ||
        ! printf '%s\nis not in\n%s\n' "$missing" "$(cat "$machine/log")" >&2
}

make_there() { # TARGET
    make --silent -C "$build" "$1" DESTDIR="$machine/root" >"$machine/log" 2>&1 ||
        ! cat "$machine/log" >&2
}

# With the libraries that ./autogen.sh would have installed.
install_build() {
    local library
    # shellcheck disable=SC2016 # as on the page
    block "Build and install.1" | diff - <(printf '%s\n' './autogen.sh --install-deps=run' \
        ./configure 'make -j"$(nproc)"' 'sudo make install')
    make_there install
    ldd "$machine"/root/usr/local/{bin/*,sbin/rill-{agent,connector,gateway},libexec/rill/rill.fcgi} |
        awk '$2 == "=>" { print $3 }' | sort -u | while read -r library; do
        [[ -e $machine/root$library ]] || cp -L "$library" "$machine/root$library"
    done
}

compile() {
    local commands
    commands=$(block "Build and install.1")
    (cd "$source_folder" && git ls-files -z --cached --others --exclude-standard |
        xargs -0 cp --parents -t "$machine/root/home/user/rill")
    with_root chown -R user /home/user
    with_root runuser -u user -- bash -euc "cd /home/user/rill; $commands" \
        >"$machine/log" 2>&1 || ! tail -n 30 "$machine/log" >&2
}

# shellcheck disable=SC2016 # sed has it
uninstall() {
    [[ -n $build ]] || { follow Uninstall.3 && return; } || return 1
    grep -qx 'sudo make uninstall' "$work/blocks/Uninstall.3.sh" &&
        follow Uninstall.3 '/^sudo make uninstall$/,$d' && make_there uninstall &&
        follow Uninstall.3 '1,/^sudo make uninstall$/d'
}

# A site with a front controller, a redirect and a private folder, as many have.
add_site() {
    local root=$machine/root
    mkdir -p "$root/var/www/html/private"
    echo 'the old site' | tee "$root"/var/www/html/{index.html,private/file} >/dev/null
    cat >"$root/etc/apache2/conf-enabled/site.conf" <<'APACHE'
Redirect /info /index.html
FallbackResource /index.html
<Directory /var/www/html/private>
    Require all denied
</Directory>
APACHE
    cat >"$root/etc/lighttpd/conf-enabled/20-site.conf" <<'LIGHTTPD'
server.modules += ( "mod_rewrite" )
url.redirect = ( "^/info$" => "/index.html" )
url.rewrite-if-not-file = ( "^/(?!private/)" => "/index.html" )
$HTTP["url"] =~ "^/private/" { url.access-deny = ( "" ) }
LIGHTTPD
    with_root lighty-enable-mod fastcgi >/dev/null
}

# The layer that all machines start from.
prepare_machines() {
    make_machine "$folder/$release" "$work/installed"
    with_root sh -c 'apt-get -q update && apt-get -q -y --no-install-recommends install \
        sudo openssl apache2 lighttpd lighttpd-mod-openssl nodejs' >"$machine/log" 2>&1 ||
        { tail -n 20 "$machine/log" >&2 && return 1; }
    with_root useradd --create-home user
    with_root runuser -u user -- mkdir /home/user/rill
    echo 'user ALL=(ALL) NOPASSWD: ALL' >"$machine/root/etc/sudoers.d/user"
    echo machine >"$machine/root/etc/hostname"
    echo "127.0.0.1 localhost machine $(hostname)" >"$machine/root/etc/hosts"
    with_root systemctl disable --quiet apache2 lighttpd 2>/dev/null
    add_site
    mkdir -p "$machine/root/var/lib/rill/lost+found" # as on a disk of its own
    if [[ -n $build ]]; then install_build; else compile; fi
}

boot_machine() {
    start_machine
    keepers[${machine##*.}]=$keeper
}

new_machine() {
    make_machine "$work/installed" "$machine"
    ln -s "/lib/systemd/system/$server.service" \
        "$machine/root/etc/systemd/system/multi-user.target.wants/"
    boot_machine
}

tell_what_happened() {
    echo "-- on ${machine##*/}, the last answer and the journal"
    head -c 2000 "$machine/answer"
    inside journalctl --quiet --lines 40 --unit 'rill-*' --unit "$server"
}

remove_machines() {
    local status=$? number
    ((status == 0)) || [[ -z ${keeper-} ]] || tell_what_happened >&2 || true
    for number in 1 2 3; do
        on "$number"
        ! mountpoint -q "$machine/root" || remove_machine
    done
}

clean_up() {
    local run
    for run in $(jobs -p); do kill "$run" 2>/dev/null || true; done
    wait
    remove_machine
    rm -rf --one-file-system "$work"
}

# The first machine is the switch too.
connect_machines() {
    local number first
    on 1
    first=$(first_process)
    inside sh -ec 'ip link add lan up type bridge; ip address add 10.0.0.1/24 dev lan'
    for number in 2 3; do
        on "$number"
        nsenter --target "$first" --net ip link add "to$number" up master lan type veth \
            peer name lan netns "$(first_process)"
        inside sh -ec "ip address add 10.0.0.$number/24 dev lan; ip link set lan up"
    done
    on 1
}

gives() { # PATTERN ARGUMENT of curl...
    inside curl -s -i --path-as-is --max-time 30 "${@:2}" >"$machine/answer" &&
        grep -aq "$1" "$machine/answer"
}

# Debian's lighttpd counts as started before it listens; a reader is not that fast.
old_site_works() {
    within 30 gives 'the old site' http://127.0.0.1/any/page &&
        gives '^Location: .*/index.html' http://127.0.0.1/%69nfo &&
        gives '^HTTP/1.1 403' http://127.0.0.1/private/file &&
        gives '^HTTP/1.1 403' http://127.0.0.1/x/../%70rivate/file
}

# The old site's rules must not reach Rill's port.
serves_all_paths() {
    local name
    for name in 'a%2Fb' .htaccess 'a.php' 'draft~'; do
        gives '^HTTP/1.1 201' -L "http://127.0.0.1:2113/streams/$name" -d '{}' \
            -H 'Content-Type: application/json' -H 'ES-EventType: tried' || return 1
    done
    gives projectionsMode http://127.0.0.1:2113/info &&
        gives '<title>Rill' -L http://127.0.0.1:2113/ -H 'Accept: text/html'
}

has_event() { # HOST NUMBER TEXT
    gives "$3" "http://$1:2113/streams/hello/$2" -H 'Accept: application/json'
}

feeds() {
    inside curl -sN --max-time 1 http://127.0.0.1:2113/streams/hello \
        -H 'Accept: text/event-stream' >"$machine/answer" || true
    grep -q 'one node' "$machine/answer"
}

has_counted() { # EVENTS
    gives "\"seen\": *$1\>" -L -u "admin:$password" \
        http://127.0.0.1:2113/projection/counted/state
}

make_projection() {
    # shellcheck disable=SC2016 # JavaScript has it
    gives '^HTTP/1.1 201' -u "admin:$password" -H 'Content-Type: application/javascript' \
        'http://127.0.0.1:2113/projections/continuous?name=counted' \
        -d 'fromStream("hello").when({$any: (state) => ({seen: (state.seen || 0) + 1})})'
}

# The HOST:PORT of the page's table of clients.
list_addresses() { # ROW
    grep "^| \[$1\]" "$page" | grep -o '10[0-9.]*:[0-9]*' | sort -u
}

# Gossip by gRPC, which names each node by its address and a port, as a varint.
tells_grpc_ports() { # URL [ARGUMENT of curl...]
    local port=${1##*:} named
    named=$(printf '10 %02x %02x' $((port % 128 + 128)) $((port / 128)))
    printf '\0\0\0\0\0' | inside curl -s --http2-prior-knowledge --data-binary @- \
        -H 'Content-Type: application/grpc' -H 'TE: trailers' --output - "${@:2}" \
        "$1/event_store.client.gossip.Gossip/Read" | od -An -v -w65536 -tx1 |
        grep -o "2e 3[123] $named" | sort -u | wc -l | grep -qx 3
}

# A Ping of the TCP protocol, whose answer is a Pong.
answers_tcp() { # HOST:PORT
    # shellcheck disable=SC2016 # the inner shell has it
    inside timeout 30 bash -c 'exec 3<>"/dev/tcp/${0/://}"
        printf "\x12\0\0\0\x03\0%016d" 1 >&3; head -c 5 <&3' "$1" |
        od -An -tx1 | grep -q ' 04$'
}

set_up() {
    follow "Start the node.1" "s/apache/${server%2}/"
}

# rill-setup has waited for the node, so the first request must succeed.
install_node() {
    old_site_works && set_up && gives '^HTTP/1.1 204' http://127.0.0.1:2113/health/live &&
        old_site_works
}

is_refused() { # TEXT
    ! set_up 2>/dev/null && grep -q "$1" "$machine/log" && old_site_works &&
        ! inside id rill 2>/dev/null && ! inside sh -c 'ls /etc/*/*-enabled/*rill*' 2>/dev/null
}

try_refusals() {
    local sites=(/etc/apache2/sites-available/rill.conf /etc/lighttpd/conf-available/50-rill.conf)
    inside systemd-run -q --unit taken --socket-property ListenStream=2113 true
    claim "rill-setup refuses a port that is taken" is_refused 'listens on port 2113'
    inside systemctl stop taken.socket
    inside tee "${sites[@]}" <<<nonsense >/dev/null
    claim "and a site that the server rejects" is_refused 'is not enabled'
    inside rm "${sites[@]}"
}

let_clients_in() {
    follow "Let clients in.${choice[$server]}" && follow "Let clients in.3"
}

try_alone() {
    echo "== one node behind $server ($SECONDS s)"
    on 1
    new_machine
    try_refusals
    claim "it is installed beside a site" install_node
    claim "rill-setup can be repeated" install_node
    follow "Check the node.1" 's/^curl /curl -sS /'
    claim "an event is appended and read" printed "Check the node.1"
    claim "by that web server" grep -q "\"$server\"" <(inside ss -Hltnp 'sport = 2113')
    claim "the old site works" old_site_works
    claim "and its rules stay out of Rill's" serves_all_paths
    claim "the worker trusts the web server" not grep 'trust: ' <(inside journalctl -u rill-fcgi)
    claim "a live feed is not held back" feeds
    follow "Check the node.2" <<<"$password"
    follow "Run projections.1"
    claim "the new password makes a projection" within 60 make_projection
    claim "which counts" within 60 has_counted 1
    claim "the data are the user's alone" test \
        "$(inside stat -c '%U %G %a' /var/lib/rill)" = 'rill rill 750'
    stop_machine
    boot_machine
    claim "after a reboot the event is there" within 30 has_event 127.0.0.1 0 'one node'
    claim "nothing has failed" nothing_failed
}

blocks_of() { # PAGE
    sed -n 's| /etc/rill/| /usr/local/etc/rill/|; /^```sh$/,/^```$/{ /^```/!p; }' "${page%/*}/$1"
}

# The cluster is then founded from the restored store.
try_backup() {
    echo "== continuous backup ($SECONDS s)"
    type_in "$(blocks_of continuous-backup.md | grep -v rillctl)"
    claim "the drill passes" within 60 type_in "$(blocks_of continuous-backup.md | grep rillctl)"
    type_in "moment=0s; $(blocks_of restoring.md)"
    claim "the event is restored" within 30 has_event 127.0.0.1 0 'one node'
    claim "nothing has failed" nothing_failed
    inside rm -r /var/lib/rill.mistake /etc/systemd/system/rill-agent.service.d
    inside systemctl daemon-reload
}

join_cluster() {
    follow "Three nodes.2" "s/^me=.*/me=10.0.0.${machine##*.}/"
}

has_formed() {
    follow "Three nodes.3" 2>/dev/null && [[ $(grep -cw master "$machine/log") == 1 &&
        $(grep -cw replica "$machine/log") == 2 ]]
}

form_cluster() {
    local number
    for number in 2 3; do
        on "$number"
        new_machine
        claim "machine $number is installed" install_node
    done
    connect_machines
    follow "Three nodes.1"
    for number in 2 3; do
        cp -p "$work/$server.1/root/home/user/cluster.secret" \
            "$work/$server.$number/root/home/user"
    done
    claim "each gets its settings" on_each join_cluster
    claim "one is master and two are replicas" within 60 has_formed
}

try_three() {
    local master address
    echo "== three nodes behind $server ($SECONDS s)"
    form_cluster
    master=$(grep -w master "$machine/log" | grep -o 'http://[0-9.]*')
    claim "the ports are closed" not gives . http://10.0.0.2:2113/ping
    claim "until clients are let in" on_each let_clients_in
    claim "the old sites work" on_each old_site_works
    claim "the first node's event is on the third" within 30 has_event 10.0.0.3 0 'one node'
    follow "What a cluster's clients see.1" 's/^curl /curl -sS /'
    claim "an event is appended, and replicas point to the master" \
        printed "What a cluster's clients see.1" "s|http://10.0.0.1|$master|"
    on_each follow "Run projections.1"
    claim "the projection has gone on" within 60 has_counted 2
    on 2
    for address in $(list_addresses gRPC); do
        claim "gRPC at $address names all nodes with that port" \
            tells_grpc_ports "http://$address"
    done
    claim "TCP is served" answers_tcp "$(list_addresses TCP | head -n 1)"
    follow "Install a new version.1"
    claim "a restarted node serves" within 30 has_event 10.0.0.2 1 'three nodes'
    claim "nothing has failed" on_each nothing_failed
}

# For all addresses, and where the page expects it.
add_certificate() {
    [[ -e $work/$server.pem ]] || openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rill \
        -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3 \
        -keyout "$work/$server.key" -out "$work/$server.pem" 2>/dev/null
    cp "$work/$server.pem" "$machine/root/etc/ssl/certs/rill.pem"
    cp -p "$work/$server.key" "$machine/root/etc/ssl/private/rill.key"
}

turn_on_tls() {
    add_certificate && follow "Turn on TLS.${choice[$server]}" && follow "Turn on TLS.3" &&
        old_site_works
}

try_tls() {
    local trusting=(--cacert /etc/ssl/certs/rill.pem --location-trusted -u "admin:$password")
    echo "== TLS with $server ($SECONDS s)"
    claim "it is turned on" on_each turn_on_tls
    claim "other sites cannot read the key" \
        inside runuser -u www-data -- test ! -r /usr/local/etc/rill/rill.key
    claim "the cluster is whole" within 60 has_formed
    claim "an event is appended by https" within 30 gives '^HTTP/.* 201' "${trusting[@]}" \
        https://10.0.0.3:2113/streams/hello -d '{}' -H 'Content-Type: application/json' \
        -H 'ES-EventType: tried' -H "ES-EventId: $(</proc/sys/kernel/random/uuid)" \
        -H 'ES-RequireMaster: True'
    claim "the projection has gone on" within 60 gives '"seen": *3\>' "${trusting[@]}" \
        https://10.0.0.1:2113/projection/counted/state
    claim "gRPC has TLS" tells_grpc_ports https://10.0.0.2:2115 "${trusting[@]}"
}

only_the_site_listens() {
    [[ $(inside ss -Hltn | grep -Evc ':(80|443) ') == 0 ]]
}

list_remains() {
    inside find /usr/local /etc/systemd /etc/apache2 /etc/lighttpd /var/lib -path '*rill*'
}

try_removal() {
    echo "== removal from $server ($SECONDS s)"
    on 1
    follow "Uninstall.${choice[$server]}"
    claim "it is uninstalled" uninstall
    claim "the old site works" old_site_works
    claim "and nothing else listens" within 30 only_the_site_listens
    claim "nothing runs" not inside pgrep -u rill
    claim "the events are kept" inside grep -rqa 'one node' /var/lib/rill
    follow Uninstall.4
    claim "at last nothing is left" not grep . <(list_remains)
    claim "nothing has failed" nothing_failed
}

# In a shell of its own, beside the one for the other server.
try_server() {
    trap remove_machines EXIT
    try_alone
    [[ $server != lighttpd ]] || try_backup
    try_three
    try_tls
    try_removal
}

trap clean_up EXIT
make_bootable_base "$release" "$folder/$release"
split_page
prepare_machines
for server in "${servers[@]}"; do
    try_server >"$work/$server.log" 2>&1 &
    runs[$server]=$!
done
failed=0
for server in "${servers[@]}"; do
    wait "${runs[$server]}" || failed=1
    cat "$work/$server.log"
done
((failed == 0))
(($# > 2)) || claim "every block of the page was used ($SECONDS s)" \
    diff <(ls "$work/blocks") <(ls "$work/typed")
