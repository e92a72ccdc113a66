# shellcheck shell=bash
# shellcheck disable=SC2154 # .ci/run sets the folders, and $all
# The steps of .ci/run.  Each runs in a subshell of its own, with `set -e`.
#
# $cache keeps what takes long to make, each thing under a digest of its inputs: compiled
# objects, cppcheck's results, the builds of earlier releases, and Debian's roots.

first_release=d8f3238                                # whose stores have no indexes
cluster_releases=(81d911d 7a774c6c 14369bb2 33b8189b) # that clusters are upgraded from, oldest first
jobs=$(nproc)

export CCACHE_DIR=$cache/objects CCACHE_MAXSIZE=2G
export CCACHE_NOHASHDIR=1 # so that clones share objects
export RILL_ROOTS=$cache/roots
PATH=/usr/lib/ccache:$PATH

# A run that was killed leaves its machines mounted.
remove_builds() {
    findmnt --list --noheadings --output TARGET | awk -v below="$work/" 'index($0, below) == 1' |
        sort --reverse | xargs --no-run-if-empty --delimiter '\n' umount --lazy
    rm -rf --one-file-system "$work"
}

prepare_folders() {
    mkdir -p "$work/logs" "$cache"/{cppcheck,objects,releases,roots}
    # Builds reach the source by this link, so their commands are the same for every clone.
    ln -sfn "$source_folder" "$work/source"
    find "$cache"/{builds,releases,roots} -mindepth 1 -maxdepth 1 -type d -mtime +30 \
        -exec rm -rf --one-file-system {} +
    sed "${all:+/^clients.*rust/d}" "$source_folder/.ci/skips" >"$work/skips"
    [[ -d $shared ]] || echo '*: read the samples in ../shared' >>"$work/skips"
}

heading() {
    printf '\n-- %s\n' "$*"
}

# Enters the folder.  It fails without an optional library, unless an option says otherwise.
configure_in() { # FOLDER OPTION...
    mkdir -p "$work/$1"
    cd "$work/$1" || return
    [[ $(cat options 2>/dev/null) != "$*" ]] || return 0
    ../source/configure --quiet --enable-werror --with-raft --with-libpq --with-librdkafka \
        LDFLAGS=-fuse-ld=mold "${@:2}"
    echo "$*" >options
}

# Without the line that each file and each test gets, when all goes well.
# While the machine is overloaded it runs one job at a time.  Three steps at full width leave a
# thread a tenth of a processor, and some tests need seconds of processor time before a deadline.
make_quietly() { # ARGUMENT...
    make --silent -j"$jobs" --load-average=$((3 * jobs)) "$@" 2>&1 |
        sed -uE '/^(PASS|SKIP): |^  (AR|CC|CCLD|GEN) |^ (\( cd| ?\/usr\/bin)|^checking |resetting jobserver/d'
}

# In the current build folder.  Steps share one, so each has its own summary.
check() { # TARGET [VARIABLE=VALUE]...
    make_quietly CHECK_JOBS="$jobs" CHECK_SUMMARY="--times --allowed $work/skips" \
        TEST_SUITE_LOG="$1.log" "$@" || {
        [[ ! -f $1.log ]] || show_failures "$1.log"
        return 1
    }
}

show_failures() { # SUMMARY
    local name
    sed -n 's/^\(FAIL\|ERROR\): \([^ ]*\)$/\2/p' "$1" | while read -r name; do
        heading "$name"
        # A unit test that crashes leaves no such line.
        { grep -A 150 '^not ok\|^Bail out' "$name.log" || tail -n 100 "$name.log"; } | sed -n 1,400p
    done
}

step_tools() {
    if [[ ${CI-} == true ]]; then
        ./autogen.sh --install-deps=dev >"$work/logs/apt" 2>&1 || {
            tail -n 50 "$work/logs/apt"
            return 1
        }
    elif [[ ! -x configure ]]; then
        ./autogen.sh
    fi
    [[ -z $all ]] || tests/clients/install.sh rust
}

step_build() {
    configure_in plain CFLAGS="-O2 -g1"
    make_quietly fcgi/rill.fcgi # before all else, as make run has it made
    make_quietly test-programs
    make_quietly unit-programs
}

# Without optimization: these programs run only for moments.
build_release() ( # COMMIT FOLDER
    exec {lock}>"$2.lock" # clones share the cache
    flock "$lock"
    [[ ! -e $2/complete ]] || exit 0
    heading "build of the release $1"
    export CCACHE_DISABLE=1
    rm -rf -- "$2"
    mkdir -p "$2/source" "$2/build"
    git archive "$1" | tar -x -C "$2/source"
    "$2/source/autogen.sh" >/dev/null 2>&1
    cd "$2/build" || exit
    "$2/source/configure" --quiet CFLAGS="-O0 -w" LDFLAGS=-fuse-ld=mold
    make_quietly
    touch "$2/complete"
)

# Tells the tests which programs to upgrade from.
export_releases() {
    local commit folder toolchain builds=()
    toolchain=$(dpkg-query --show gcc 'lib*-dev' | sha256sum | cut -c1-16)
    for commit in "$first_release" "${cluster_releases[@]}"; do
        folder=$cache/releases/$commit-$toolchain
        build_release "$commit" "$folder"
        touch "$folder"
        builds+=("$folder/build")
    done
    export RILL_FIRST_RELEASE=${builds[0]} RILL_RELEASED=${builds[*]:1}
}

step_tests() {
    export_releases
    cd "$work/plain" || return
    # The image's step has the slow tests of deployments.
    check check-all CHECK_JOBS=$((2 * jobs)) WITHOUT_SLOW=tests/deployments
    [[ -z $all ]] || check check-valgrind
}

step_image() {
    tests/package/container.sh "$work/image" "$work/plain" | tee "$work/image.log" | sed -u '/^ok /d'
    tests/summary.py --allowed "$work/skips" "$work/image.log"
}

# Without optimization, which takes longer than it saves these tests.
step_sanitizers() {
    configure_in sanitized --enable-fuzz CC=clang CFLAGS="-O0 -g1"
    check check-sanitized
    heading "each fuzzer, for two seconds"
    RILL_SEED=1 make_quietly fuzz SECONDS=2
}

# The unit tests that are about threads, on one line. Such a build lacks shared_latch.c.
list_threaded_tests() {
    local mark='pthread_create|thread_loop|fixtures/(agent|front)|(pack_queue|_ahead|_keeper)[.]h'
    local left_out=()
    if [[ -n $all ]]; then
        mark=.
    else
        mapfile -t left_out < <(sed -n 's,^unit/,:!tests/&,p' tests/nightly.txt)
    fi
    git grep -lE "$mark" -- 'tests/unit/*/t_*.c' "${left_out[@]}" | sed '/t_shared_latch/d; s/[.]c$//' | xargs
}

step_threads() {
    local tests
    tests=$(list_threaded_tests)
    configure_in threads --enable-tsan --disable-werror CFLAGS="-O0 -g1"
    check check TESTS="$tests"
}

# As an administrator would, on a new machine of each release.
step_packages() {
    local release releases=(bookworm)
    export XZ_OPT=-0 DPKG_DEB_COMPRESSOR_LEVEL=0 # the archives are only unpacked again
    if [[ -n $all ]]; then
        releases+=(trixie)
    else
        export DEB_BUILD_OPTIONS="noopt noautodbgsym" # the image has optimized ones
    fi
    # -ffile-prefix-map names the folder, which would keep clones from sharing objects.
    export DEB_BUILD_OPTIONS="${DEB_BUILD_OPTIONS-} reproducible=-fixfilepath,-fixdebugpath"
    make --silent -C "$work/plain" deb >"$work/deb.log" 2>&1 || {
        tail -n 30 "$work/deb.log"
        return 1
    }
    for release in "${releases[@]}"; do
        heading "packages on $release"
        tests/package/clean_root.sh --first "$work"/plain/dist/rill_[0-9]*.deb "$work/packages" "$release"
        heading "moving in with the packages on $release"
        tests/package/moving_in.sh "$work"/plain/dist/rill_[0-9]*.deb "$work/packages" "$release"
    done
}

# The archive of a release is made on Debian 13, and is smaller than this one.
step_bundle() {
    local archive systems=(busybox)
    export BUNDLE_XZ=-0
    if [[ -n $all ]]; then
        BUNDLE_XZ=-9
        systems+=(bullseye trixie)
    fi
    rm -f "$work"/plain/dist/*linux* # of another version
    make_quietly -C "$work/plain" bundle BUNDLE_XZ=$BUNDLE_XZ
    archive=$(echo "$work"/plain/dist/rill-*-linux-*.tar.xz)
    tests/package/bundle.sh "$archive" "$work/bundle" "${systems[@]}"
    heading "as a service"
    tests/package/bundle_service.sh "$archive" "$work/bundle"
    heading "the wheel and the npm package"
    tests/package/fixtures.sh "$work/plain/dist"
}

step_from_source() {
    tests/package/from_source.sh "$work/plain" "$work/installed"
}

step_sinks() {
    tests/sinks/install.sh
    cd "$work/plain" || return
    check check-sinks
}

step_backup() {
    tests/s3/install.sh
    tests/operations/install.sh
    cd "$work/plain" || return
    check check-s3
    check check-operations
}

step_year() {
    tests/s3/install.sh
    export_releases
    cd "$work/plain" || return
    check check-year
}

step_analysis() {
    local files=
    # The programs' C files that the last 20 commits have changed.
    [[ -n $all ]] || files=$(git diff --name-only --diff-filter=d HEAD~20 -- '*.c' ':!tests' ':!bench' | xargs)
    make --silent -C "$work/plain" cppcheck CPPCHECK_FLAGS="--cppcheck-build-dir=$cache/cppcheck"
    [[ -z $all$files ]] || make --silent -C "$work/plain" analyze FILES="$files"
}

step_lint() {
    make --silent -C "$work/plain" format-check lint
}

# A test of each kind shows that the archive has what tests need.
step_distribution() {
    configure_in distributed
    XZ_OPT=-0 make_quietly distcheck TESTS='tests/unit/lib/t_buf tests/grpc/test_write.py' \
        DISTCHECK_CONFIGURE_FLAGS="--quiet --with-raft CFLAGS='-O0 -w' LDFLAGS=-fuse-ld=mold"
}

# Only the agent and the connector differ there.  (Without optimization gcc warns of
# buffers that are yet to be filled.)
step_minimal() {
    local status=0
    configure_in minimal --without-raft --without-libpq --without-librdkafka \
        CFLAGS="-O0 -Wno-maybe-uninitialized"
    make_quietly cluster-agent/rill-agent connector/rill-connector
    cat >rill.json <<JSON
{"data": "$PWD/data", "url": "http://127.0.0.1:2113", "cluster": {
  "listen": "127.0.0.1:7001",
  "nodes": [{"listen": "127.0.0.1:7001", "url": "http://127.0.0.1:2113"},
            {"listen": "127.0.0.1:7002", "url": "http://127.0.0.1:2114"},
            {"listen": "127.0.0.1:7003", "url": "http://127.0.0.1:2115"}]}}
JSON
    timeout 60 cluster-agent/rill-agent --config rill.json >said 2>&1 || status=$?
    cat said
    if ((status == 0 || status == 124)) || ! grep -q libraft said; then
        echo "it did not refuse a cluster for lack of libraft (status $status)"
        return 1
    fi
}

step_stores() {
    local archive
    for archive in "$shared"/stores/*.tar.gz; do
        heading "$(basename "$archive" .tar.gz) opens whole"
        "$shared/stores/run" "$work/plain" checkstore.py "${archive%.tar.gz}"
    done
    heading "a backup after an erasure has none of the data"
    RILL=$work/plain bash "$shared/cases/erasure/backup-after-erasure.sh"
}

# Starts $server, and waits until it has printed the line.  It ends with the step.
start_server() { # LOG LINE COMMAND...
    local tries=0
    server_log=$1
    : >"$server_log" # before the first look, or that could find the last run's line
    "${@:3}" >"$server_log" 2>&1 &
    server=$!
    trap end_server EXIT
    until grep -qs "$2" "$server_log"; do
        kill -0 "$server" && ((++tries < 600)) || {
            echo "it has not started: ${*:3}"
            return 1
        }
        sleep 0.1
    done
}

# Of a step that has failed.
end_server() {
    tail -n 50 "$server_log"
    ! kill -TERM "$server" 2>/dev/null || wait "$server" || true
}

# By make run, at $url.
start_node() { # NAME
    local port
    # No test takes the port while this process lives, which is until the step ends.
    read -r port < <(PYTHONPATH=tests/support python3 -B -c \
        'import node, signal; print(node.free_port(), flush=True); signal.pause()')
    url=http://127.0.0.1:$port
    rm -rf "${work:?}/$1"
    start_server "$work/$1.log" '^rill-projector: serves' \
        make --silent -C "$work/plain" run PORT="$port" DATA="$work/$1"
}

stop_node() {
    kill -TERM "$server"
    wait "$server" || true # make itself ends by the signal
    grep -q '^rill: stopped$' "$server_log"
    trap - EXIT
}

run_conformance() { # URL [WHERE]; one selection of .ci/conformance a line
    local url=$1 where=${2-} line status=0
    while read -r line; do
        [[ -n $line && $line != \#* ]] || continue
        [[ -n $all || -z $where || $line != *cases_projections* ]] || continue
        heading "conformance $line$where"
        # Split as a shell would: --only "append one event".
        eval "set -- $line"
        # Some cases must send their next request within a group's timeout of a second, and the
        # runner needs a fifth of that for each reply.  So it must not queue behind the other steps.
        nice -n -15 python3 "$shared/conformance/run.py" --base "$url" "$@" || status=1
    done <.ci/conformance
    return "$status"
}

step_conformance() {
    start_node conformance
    run_conformance "$url"
    stop_node
}

# In front of one worker.
step_fronts() {
    local python name address
    python=$(sed -n 's/^PYTHON = //p' "$work/plain/Makefile")
    start_server "$work/fronts.log" '^ready$' \
        env RILL_BUILDDIR="$work/plain" "$python" -B tests/fronts/serve.py
    if grep 'this machine cannot' "$server_log"; then
        return 1
    fi
    grep '^[^ ]* http' "$server_log" | while read -r name address; do
        [[ $name == lighttpd ]] || run_conformance "$address" " behind $name"
    done
    kill -TERM "$server"
    wait "$server"
    trap - EXIT
}

replay() { # FILE
    PYTHONPATH=.clients/python/kurrentdbclient /usr/bin/python3 -B "$shared/kurrentdb/replay.py" "$url" "$1"
}

# One history needs case-sensitive names: 0.3 let its reader in, so only a store that has
# asked for them refuses.
step_histories() {
    local case_sensitive='"title":"Names in an ACL and their case"'
    grep -vF "$case_sensitive" "$shared/kurrentdb/histories.jsonl" >"$work/histories.jsonl"
    grep -F "$case_sensitive" "$shared/kurrentdb/histories.jsonl" >"$work/case-sensitive.jsonl"
    start_node histories
    replay "$work/histories.jsonl"
    curl --silent --fail --location --user admin:changeit --data '{}' \
        --header 'Content-Type: application/json' --header 'ES-EventType: on' \
        --output /dev/null "$url/streams/%24case-sensitive"
    replay "$work/case-sensitive.jsonl"
    stop_node
}
