#!/bin/bash
# Installs the wheel and the npm package of `make bundle` into empty projects, without a
# network, and runs the tests of docs/testing.md there: alone, and with four workers.
#
# usage: fixtures.sh DIST
#
# tests/clients/install.sh gets KurrentDB's clients, and pytest-xdist.
set -euo pipefail
shopt -s inherit_errexit

dist=$(realpath "${1:?which dist folder?}")
source_folder=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset RILL_PROGRAM PYTEST_DISABLE_PLUGIN_AUTOLOAD
export TMPDIR=$work/tmp
mkdir "$TMPDIR"

fail() { # SENTENCE...
    echo "fixtures.sh: $*" >&2
    exit 1
}

expect() { # PATTERN COMMAND...
    local said
    said=$(timeout 120 "${@:2}" 2>&1) || fail "${*:2} has failed:"$'\n'"$said"
    grep -Eq "$1" <<<"$said" || fail "${*:2} did not say '$1':"$'\n'"$said"
}

print_example() { # LANGUAGE
    sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{//!p}" "$source_folder/docs/testing.md"
}

# A command is the program itself: it has its pid, its signals and its exit status.
check_commands() { # FOLDER
    local ready pid
    expect '^rillctl [0-9]' "$1/rillctl" --version
    mkfifo ready
    "$1/rill" --temporary --port 0 --insecure --ready-fd 3 --parent $$ 3>ready >rill.log 2>&1 &
    pid=$!
    read -r -t 60 ready <ready || fail "$1/rill did not start: $(<rill.log)"
    [[ $ready =~ \"pid\":\ ?${pid}[,}] ]] || fail "$1/rill is process $pid, but says $ready"
    kill "$pid"
    wait "$pid" || fail "$1/rill exits with $? after SIGTERM: $(<rill.log)"
}

check_wheel() (
    local clients=$source_folder/.clients/python i
    [[ -d $clients/kurrentdbclient && -d $clients/pytest_xdist ]] || fail "run tests/clients/install.sh"
    mkdir "$work/python project"
    cd "$work/python project"
    /usr/bin/python3 -m venv --without-pip .venv
    /usr/bin/python3 -m pip --python .venv/bin/python install --quiet --no-index \
        --disable-pip-version-check "$dist"/rill_event_store-*_"$(uname -m)".whl
    check_commands .venv/bin

    export PYTHONPATH=$clients/kurrentdbclient:$clients/pytest_xdist
    print_example python >test_booking.py
    expect ' 1 passed' .venv/bin/python -m pytest
    # The copies fail if they share a store, or if it is not reset.
    for i in {2..12}; do
        cp test_booking.py "test_booking_$i.py"
    done
    expect ' 12 passed' .venv/bin/python -m pytest -n 4
    echo "the wheel works"
)

check_npm_package() (
    local clients=$source_folder/tests/clients/node/node_modules i
    [[ -d $clients/@kurrent ]] || fail "run tests/clients/install.sh"
    mkdir "$work/node project"
    cd "$work/node project"
    echo '{}' >package.json
    npm install --silent --offline --ignore-scripts --no-audit --cache "$work/npm" \
        "$dist"/rill-event-store-*-"$(uname -m)".tgz
    check_commands node_modules/.bin

    ln -s "$clients/@kurrent" node_modules
    print_example js >booking.test.mjs
    expect '^# pass 1$' node --test --test-reporter tap
    for i in {2..4}; do
        cp booking.test.mjs "booking-$i.test.mjs"
    done
    expect '^# pass 4$' node --test --test-reporter tap --test-concurrency 4
    echo "the npm package works"
)

await_no_stores() {
    local deadline=$((SECONDS + 60))
    while compgen -G "$TMPDIR/rill*" >/dev/null; do
        ((SECONDS < deadline)) || fail "stores are left behind: $(ls "$TMPDIR")"
        sleep 0.1
    done
}

check_wheel
check_npm_package
await_no_stores
