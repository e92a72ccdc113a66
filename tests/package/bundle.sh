#!/bin/bash
# Tries the archive on other systems than the one that made it: bundle_session.sh, in a
# root of each.  A SYSTEM is busybox, which has no other file than that program, or a
# release of Debian.  As root; nothing outside FOLDER changes.
#
# usage: bundle.sh ARCHIVE FOLDER [SYSTEM]...
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
archive=$(realpath "${1:?which archive?}")
folder=$(realpath -m "${2:?in which folder?}")
shift 2
(($# > 0)) || set -- busybox bullseye trixie
max_bytes=30000000

make_busybox() {
    local name root=$folder/busybox-root
    make_base bookworm "$folder/busybox" --variant=extract busybox-static
    rm -rf "$root"
    mkdir -p "$root"/{bin,dev,etc,proc,tmp}
    cp "$folder/busybox/root/bin/busybox" "$root/bin"
    for name in $("$root/bin/busybox" --list); do
        [[ -e $root/bin/$name ]] || ln -s busybox "$root/bin/$name"
    done
}

try_in() { # ROOT
    unshare --mount --net --pid --fork --kill-child --mount-proc \
        "$(dirname "$0")/bundle_session.sh" "$archive" "$1"
}

trap remove_machine EXIT
# A quick xz level makes a larger one.
[[ ${BUNDLE_XZ--9} != -9 ]] || claim "the archive has under 30 MB" test "$(stat -c %s "$archive")" -lt $max_bytes
for system; do
    echo "== $system"
    if [[ $system == busybox ]]; then
        make_busybox
        try_in "$folder/busybox-root"
    else
        # Debian 11's Node.js is too old for projections.
        packages=(xz-utils openssl)
        [[ $system == bullseye ]] || packages+=(nodejs)
        make_base "$system" "$folder/$system" "${packages[@]}"
        make_machine "$folder/$system" "$folder/machine"
        try_in "$machine/root"
        remove_machine
    fi
done
