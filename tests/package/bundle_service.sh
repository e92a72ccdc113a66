#!/bin/bash
# Installs the archive as a service on a clean machine (machine.sh), by the commands of
# docs/archive.md: from a home folder, again as an upgrade, and removes it.  As root;
# nothing outside FOLDER changes.
#
# usage: bundle_service.sh ARCHIVE FOLDER [RELEASE, bookworm or later]
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
archive=$(realpath "${1:?which archive?}")
folder=$(realpath -m "${2:?in which folder?}")
release=${3:-bookworm}
page=$(realpath "$(dirname "$0")/../../docs/archive.md")
tree="/home/a user/$(basename "$archive" .tar.xz)"

set_up() { # COMMAND of rill-setup
    local line
    line=$(grep "^sudo .*rill-setup $1" "$page") &&
        type_as_root "cd '$tree' && umask 077 && $line"
}

refuses() { # TEXT COMMAND...
    ! "${@:2}" >"$machine/said" 2>&1 && grep -q "$1" "$machine/said"
}

has_event() { # [PORT]
    within 30 inside curl -sf -o /dev/null "http://127.0.0.1:${1-2113}/streams/first/0"
}

print_agent() {
    inside systemctl show --property MainPID --value rill-agent
}

unpack() {
    mkdir -p "$machine/root${tree%/*}"
    tar -xJf "$archive" -C "$machine/root${tree%/*}"
    mkdir "$machine/root$tree/var"
    chown -R 4321:4321 "$machine/root${tree%/*}"
    chmod 700 "$machine/root${tree%/*}"
}

try_beside_package() {
    local unit=$machine/root/lib/systemd/system/rill-agent.service
    printf '[Service]\nExecStart=/usr/sbin/rill-agent\n' >"$unit"
    claim "beside the package's services, it refuses" refuses 'apt remove rill' set_up install
    claim "and has copied nothing" not inside test -e /opt/rill
    rm "$unit"
}

try_installing() {
    inside userdel www-data # only Debian has it
    inside mv /usr/bin/setpriv /usr/bin/setpriv.hidden # nor has every host this
    claim "one command installs it" set_up install
    claim "the gateway gets the settings" inside grep -q CONFIG=--config /run/rill-gateway.env
    inside mv /usr/bin/setpriv.hidden /usr/bin/setpriv
    claim "the node takes an event at once" inside curl -sfL -H 'ES-EventType: tried' \
        -H 'Content-Type: application/json' -d '{}' http://127.0.0.1:2113/streams/first
    claim "rillctl finds the node" type_as_root '/usr/local/bin/rillctl status --check'
    claim "and its store" type_as_root '/usr/local/bin/rillctl verify'
    claim "only root can change the programs" \
        test -z "$(inside find /opt/rill ! -type l '(' ! -user root -o -perm /022 ')')"
    claim "what the user has added is not copied" not inside test -e /opt/rill/var
    stop_machine
    start_machine
    claim "it starts at boot" has_event
}

try_upgrading() {
    local before
    before=$(print_agent)
    inside sed -i 's/"threads": 32/"threads": 8/' /etc/rill/rill.json
    inside touch /opt/rill/notes /opt/rill/lib/rill/former.so
    echo lib/rill/former.so >>"$machine/root/opt/rill/share/rill/files"
    claim "the same command upgrades it" set_up install
    claim "and restarts it" test "$(print_agent)" != "$before"
    claim "the event is there" has_event
    claim "and the administrator's setting" inside grep -q '"threads": 8' /etc/rill/rill.json
    claim "a file of the former version is gone" not inside test -e /opt/rill/lib/rill/former.so
    claim "the installed copy can do that too" type_as_root '/usr/local/sbin/rill-setup install'
    claim "nothing has failed" nothing_failed
}

try_keeping_choices() {
    inside sh -c 'rm /usr/local/bin/rillctl && echo theirs >/usr/local/bin/rillctl'
    inside systemctl --quiet disable --now rill-connector
    claim "it upgrades with a disabled service" set_up install
    claim "which stays off" not inside systemctl --quiet is-active rill-connector
    claim "and disabled" not inside systemctl --quiet is-enabled rill-connector
    inside systemctl --quiet mask --now rill-connector rill-gateway
    claim "it upgrades with masked ones" set_up install
    claim "and says that the node is off" grep -q 'gateway is switched off' "$machine/log"
}

try_removing() {
    claim "one command removes it" set_up remove
    claim "somebody else's rillctl is untouched" inside grep -qx theirs /usr/local/bin/rillctl
    inside rm /usr/local/bin/rillctl
    inside systemctl --quiet unmask rill-connector rill-gateway
    claim "no process is left" not inside pgrep '^rill|^lighttpd'
    claim "of the files, only the administrator's" test "$(inside find /opt/rill /usr/local /etc/systemd \
        -path '*rill*' ! -path /opt/rill)" = /opt/rill/notes
}

try_taken_port() {
    inside rm -r /etc/rill /etc/default/rill-gateway
    inside systemd-run -q --unit other "$tree/bin/rill" /srv/other
    within 30 inside curl -sf http://127.0.0.1:2113/health/live
    claim "it installs beside another server" set_up install
    claim "says where" grep -q RILL_URL=http://127.0.0.1:2114 "$machine/log"
    claim "and serves the store that was kept, on the next port" has_event 2114
}

clean_up() {
    (($? == 0)) || [[ -z ${keeper-} ]] || inside journalctl --quiet --lines 60 >&2 || true
    remove_machine
}

trap clean_up EXIT
make_bootable_base "$release" "$folder/$release-booted"
make_machine "$folder/$release-booted" "$folder/service"
unpack
start_machine
try_beside_package
try_installing
try_upgrading
try_keeping_choices
try_removing
try_taken_port
