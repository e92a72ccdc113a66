# shellcheck shell=sh
# shellcheck disable=SC2154 # rill-setup sets the paths
# `rill-setup install` and `rill-setup remove`, which only the archive has: rill-setup reads
# this from share/rill.  The services run a copy of the tree, because the unpacked one may
# be hidden from them, and be writable for whoever unpacked it.

home=/opt/rill
list=share/rill/files
enabled_once=$home/enabled-once
unit_folder=/usr/local/lib/systemd/system
web_server=/etc/rill/lighttpd.conf
commands='bin/rill bin/rillctl sbin/rill-setup'
units='rill.target rill-agent.service rill-connector.service rill-fcgi.service rill-fcgi.socket
    rill-gateway.service rill-lighttpd.service rill-projector.service'

refuse_other_rill() {
    for folder in /etc/systemd/system "$unit_folder" /usr/lib/systemd/system /lib/systemd/system; do
        if [ -f "$folder/rill-agent.service" ] && ! grep -q "=$home/" "$folder/rill-agent.service"; then
            fail "$folder/rill-agent.service belongs to another installation, and nothing was" \
                "changed. Remove that first, with \`apt remove rill\` or \`make uninstall\`;" \
                "its events stay"
        fi
    done
}

# Only what the archive brought: somebody may keep a store there.
remove_files() {
    [ -f "$home/$list" ] || return 0
    files=$(cat "$home/$list")
    echo "$files" | (cd "$home" && xargs rm -f --)
    echo "$files" | sed -n 's,/[^/]*$,,p' | sort -ru |
        (cd "$home" && xargs rmdir --parents --ignore-fail-on-non-empty -- 2>/dev/null) || true
}

# The old files go once the new ones are whole.  Running programs keep theirs open.
copy_files() {
    install -d -o root -g root -m 755 "$home"
    fresh=$(mktemp -d "$home/.new.XXXXXX")
    trap 'rm -rf "$fresh"' EXIT
    (cd "$tree" && xargs cp --parents -t "$fresh" -- <"$list") ||
        fail "cannot copy $tree to $home; the installed version is unchanged"
    chmod -R u=rwX,go=rX "$fresh"
    "$fresh/bin/rill" --version >/dev/null ||
        fail "these programs do not run in $home; the installed version is unchanged"
    remove_files
    cp -Rlf "$fresh"/* "$home"
    rm -rf "$fresh"
}

is_our_link() {
    [ "$(readlink "/usr/local/$1")" = "$home/$1" ]
}

# A rillctl that was configured for this very prefix looks for the settings below it.
add_links() {
    mkdir -p /usr/local/bin /usr/local/sbin
    for command in $commands; do
        if [ ! -e "/usr/local/$command" ] && [ ! -L "/usr/local/$command" ]; then
            ln -s "$home/$command" "/usr/local/$command"
        elif ! is_our_link "$command"; then
            echo "rill-setup: /usr/local/$command is not this installation's, and stays;" \
                "use $home/$command"
        fi
    done
    [ "$configured_etc" != "$home/etc" ] || [ -e "$home/etc" ] || ln -s /etc "$home/etc"
}

remove_links() {
    for command in $commands; do
        ! is_our_link "$command" || rm "/usr/local/$command"
    done
    [ "$(readlink "$home/etc")" != /etc ] || rm "$home/etc"
}

add_units() {
    for unit in $units; do
        install -D -m 644 "$home/lib/systemd/system/$unit" "$unit_folder/$unit"
    done
    getent group www-data >/dev/null || groupadd --system www-data
    add_user rill /var/lib/rill
    add_user rill-gateway /nonexistent
}

# What is there is the administrator's.  Beside another server, a new node takes the next port.
add_settings() {
    port=2113
    [ -e "$settings" ] || [ -e "$gateway" ] || ! is_port_taken || port=2114
    for file in "$settings" "$gateway" "$web_server"; do
        mkdir -p "${file%/*}"
        [ -e "$file" ] || sed "s/:2113/:$port/" "$home/share/rill/begin/${file##*/}" >"$file"
    done
    # One that the Debian package has left behind.
    sed -i "/^include /s|\"/usr/share/rill/|\"$home/share/rill/|" "$web_server"
}

# With SELinux, systemd starts only what has the label of its place.
label_files() {
    ! command -v restorecon >/dev/null || restorecon -R "$home" "$unit_folder" /etc/rill "$gateway"
}

# systemd's PATH, which has no Node.js of a user's home.
has_nodejs() {
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        "$home/sbin/rill-projector" --help >/dev/null 2>&1
}

# A unit is enabled only once.  After that, whether it runs is the administrator's choice.
enable_new_unit() {
    ! grep -Fqsx "$1" "$enabled_once" || return 0
    case $(systemctl is-enabled "$1") in
    masked*) ;;
    *) systemctl --quiet enable "$1" ;;
    esac
    echo "$1" >>"$enabled_once"
}

start_units() {
    set -- rill.target rill-agent rill-fcgi.socket rill-gateway rill-connector
    ! grep -q '^HTTP=/' "$gateway" || set -- "$@" rill-lighttpd
    if has_nodejs; then
        set -- "$@" rill-projector
    else
        echo 'rill-setup: for JavaScript projections, install Node.js 18 or later, and run this again'
    fi
    systemctl daemon-reload
    enabled=
    for unit; do
        enable_new_unit "$unit"
        if systemctl --quiet is-enabled "$unit"; then
            enabled="$enabled $unit"
        else
            echo "rill-setup: $unit stays $(systemctl is-enabled "$unit")"
        fi
    done
    # shellcheck disable=SC2086 # a list
    { systemctl restart rill.target && systemctl start rill.target $enabled; } ||
        fail "a service does not start; see \`journalctl -u 'rill-*'\`"
}

# The host may have no curl.  Other problems than these are not the installation's.
is_serving() {
    report=$("$home/bin/rillctl" status --config "$settings" --json 2>/dev/null) || true
    case $report in
    *'"agent_silent"'* | *'"not_serving"'*) return 1 ;;
    *'"problems"'*) ;;
    *) return 1 ;;
    esac
}

is_switched_off() {
    ! systemctl --quiet is-enabled "$1" && ! systemctl --quiet is-active "$1"
}

await_service() {
    if is_switched_off rill-agent || is_switched_off rill-gateway; then
        echo "rill-setup: Rill is installed in $home, but its agent or gateway is switched off"
        return
    fi
    end=$(($(date +%s) + 60))
    until is_serving; do
        [ "$(date +%s)" -lt "$end" ] ||
            fail "Rill is installed, but does not serve yet; \`$home/bin/rillctl status\` says why"
        sleep 0.2
    done
    echo "rill-setup: Rill runs from $home, listens on $(sed -n 's/^LISTEN=//p' "$gateway")," \
        "and starts at boot"
    [ "$port" = 2113 ] || echo "rill-setup: port 2113 is another server's, so tell rillctl" \
        "to use this one: export RILL_URL=http://127.0.0.1:$port"
    echo "rill-setup: a new store's password for admin is changeit;" \
        "change it with: sudo $home/bin/rillctl user passwd admin"
}

install_service() {
    umask 022
    refuse_other_rill
    copy_files
    add_links
    add_units
    add_settings
    label_files
    start_units
    await_service
}

remove_service() {
    grep -qs "=$home/" "$unit_folder/rill-agent.service" || fail "no archive is installed as a service"
    # shellcheck disable=SC2086 # a list
    systemctl --quiet disable --now $units
    for unit in $units; do
        # systemctl does not disable a masked unit.
        rm -f "$unit_folder/$unit" /etc/systemd/system/*.wants/"$unit"
    done
    systemctl daemon-reload
    remove_links
    remove_files
    rm -f "$enabled_once"
    rmdir --ignore-fail-on-non-empty "$home"
    echo "rill-setup: Rill is removed. Its store, its users, /etc/rill and $gateway stay."
}
