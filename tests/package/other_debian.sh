#!/bin/bash
# Builds Rill on another Debian than this one, in a root that machine.sh makes, and
# runs its unit tests; with CONFORMANCE, that program against a node as well, by the
# selections of .ci/conformance.  As root.
#
# usage: other_debian.sh FOLDER [RELEASE [CONFORMANCE]]
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
folder=$(realpath -m "${1:?in which folder?}")
release=${2:-trixie}
conformance=${3:+$(realpath "$3")}
source_folder=$(realpath "$(dirname "$0")/../..")

step() {
    printf '\n== %s: %s (%d s)\n' "$release" "$*" "$SECONDS"
}

in_source() { # COMMAND of a shell
    with_root sh -c "cd /rill && $1" >"$machine/log" 2>&1 || {
        grep -A 30 '^not ok\|^FAIL\|error: ' "$machine/log" | head -n 200
        tail -n 30 "$machine/log"
        return 1
    } >&2
}

copy_source() {
    mkdir "$machine/root/rill"
    (cd "$source_folder" &&
        git ls-files -z --cached --others --exclude-standard |
        xargs -0 cp --parents -t "$machine/root/rill")
}

# In the root: a node, and each selection against it.
# shellcheck disable=SC2016 # the inner shell has them
try_conformance='
port=$(python3 -c "import socket
s = socket.socket(); s.bind((\"127.0.0.1\", 0)); print(s.getsockname()[1])")
make -s run PORT=$port DATA=/node >/node.log 2>&1 &
node=$!
url=http://127.0.0.1:$port
for try in $(seq 600); do
    ! grep -q "^rill-projector: serves" /node.log || break
    sleep 0.1
done
failed=0
grep "^--" .ci/conformance | while read -r line; do
    eval "set -- $line"
    python3 /conformance/'${conformance:+$(basename "$conformance")}' \
        --base $url "$@" || exit 1
done || failed=1
kill $node
wait $node
exit $failed'

trap remove_machine EXIT
step "root"
mapfile -t packages < <("$source_folder/autogen.sh" --list-deps)
make_base "$release" "$folder/$release-build" "${packages[@]}" libcmocka-dev \
    nodejs python3
make_machine "$folder/$release-build" "$folder/other"
copy_source
in_source "./autogen.sh --install-deps=run" # on Debian 12, for a later libraft
step "build"
in_source "./configure --quiet --enable-werror --with-raft && \
    make -s -j$(nproc) all unit-programs"
step "unit tests"
# shellcheck disable=SC2016 # make has it
in_source "make -j$(nproc)"' check TESTS="\$(unit_programs)"'
grep '^# ' "$machine/log"
if [[ -n $conformance ]]; then
    step "conformance"
    cp -r "$(dirname "$conformance")" "$machine/root/conformance"
    in_source "$try_conformance"
    grep -i 'passed\|failed' "$machine/log" || tail -n 3 "$machine/log"
fi
step "all passed"
