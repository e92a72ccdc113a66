#!/bin/sh
# Makes ./configure.  See --help.
set -e

cd "$(dirname "$0")"

# What the build and `make run` need, then what `make check` needs beside it.
build_packages="build-essential autoconf automake pkg-config libdb5.3-dev
    libfcgi-dev libjansson-dev libnghttp2-dev libpcre2-dev libprotobuf-c-dev
    protobuf-c-compiler libuv1-dev libxml2-dev nettle-dev uuid-dev libcrypt-dev
    libcurl4-openssl-dev libssl-dev libyaml-dev libcjose-dev
    libzstd-dev zlib1g-dev libpq-dev librdkafka-dev lighttpd curl"
check_packages="libcmocka-dev python3 python3-pytest
    python3-feedparser python3-grpcio python3-h2 python3-hypothesis
    python3-protobuf python3-seccomp systemd mandoc iproute2
    libfaketime nodejs db5.3-util procps openssl python3-yaml
    python3-zstandard python3-jwt python3-cryptography"
# Clusters need this libraft, or a later one: see install_raft.
raft_version=0.22.1
# The web UI's tests, which are skipped without them; npm brings
# playwright-core, axe-core and cloudevents.
browser_packages="chromium-headless-shell"
# The tests of the other web servers that Rill stands behind, skipped likewise.
front_packages="nginx apache2-bin libapache2-mod-fcgid lighttpd-mod-openssl
    haproxy openssl"
# The destinations of `make check-sinks`; tests/sinks/install.sh gets Kafka.
sink_packages="postgresql pgbouncer kcat"
# What the builds of earlier releases need besides.
release_packages="libhttp-parser-dev libsystemd-dev"
# Only --enable-fuzz, `make format-check`, `make check-valgrind`, `make cppcheck`,
# `make lint`, `make deb` and .ci/run use these.
dev_packages="clang clang-format cppcheck libclang-rt-dev valgrind shellcheck
    pyflakes3 debhelper mmdebstrap python3-pip python3-venv ccache llvm mold
    $release_packages"

# What `make deb` and `make bundle` need: debian/control has the same libraries.
deb_packages="debhelper dpkg-dev fakeroot lighttpd-mod-openssl python3"

# What `make bench` compares with; without wrk it measures nothing.
bench_packages="wrk postgresql redis-server redis-tools etcd-server $front_packages
    python3 python3-pytest python3-grpcio python3-h2 python3-protobuf iproute2
    $release_packages"

preset=/run/systemd/system-preset/50-rill-autogen.preset
# Empty on a Debian that has all the packages.
archive_advice=$(sh deploy/archive-advice.sh)

usage() {
    cat <<USAGE
usage: ./autogen.sh [--install-deps[=run|=deb|=dev|=bench] | --list-deps]

Generates ./configure with autoreconf. With --install-deps it first installs Debian
packages, using apt-get (and sudo unless you are root). Servers among them are
neither started nor enabled. On Ubuntu and its like, packages that the system does not
have are named and left out.

Clusters need libraft $raft_version or later. On Debian 12 it is taken from
bookworm-backports, without changing apt's sources. If it cannot be installed, Rill
still builds, and runs as a single node.

  --install-deps=run    what building and running Rill need
  --install-deps        the same, and what make check needs
  --install-deps=deb    what make deb and make bundle need
  --install-deps=dev    what make check needs, and the developers' tools: clang,
                        valgrind and linters; nginx, Apache, HAProxy, Chromium and
                        KurrentDB's clients, whose tests are skipped without them
  --install-deps=bench  what make bench needs: wrk, and the servers that Rill is
                        compared with (PostgreSQL, Redis, etcd, nginx, Apache)
  --list-deps           only list what building and running Rill need; on Debian 12,
                        take libraft-dev from bookworm-backports
USAGE
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    else
        sudo "$@"
    fi
}

# Debian would start each on a port of its own, lighttpd on port 80 of every
# address.  A preset counts only when a package is first installed.
keep_servers_off() {
    [ -d /run/systemd/system ] || return 0
    as_root mkdir -p "${preset%/*}"
    printf 'disable %s.service\n' lighttpd nginx haproxy redis-server etcd postgresql |
        as_root tee "$preset" >/dev/null
}

apt_install() {
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -y \
        --no-install-recommends install "$@"
}

advise_archive() {
    [ -z "$archive_advice" ] || echo "autogen.sh: $archive_advice" >&2
}

# The version that apt would install; nothing if it has none.
find_candidate() { # PACKAGE
    LC_ALL=C apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9]\)/\1/p'
}

# apt-get would install none of them if it lacked one.
list_offered() { # PACKAGE...
    lacking=''
    for package; do
        if [ -n "$(find_candidate "$package")" ]; then
            echo "$package"
        else
            lacking="$lacking $package"
        fi
    done
    [ -z "$lacking" ] || echo "autogen.sh: this system does not offer:$lacking." \
        "./configure will say whether the build needs them." >&2
}

install_deps() {
    if ! command -v apt-get >/dev/null; then
        echo "autogen.sh: --install-deps cannot install packages on this system. To build" \
            "Rill, install its equivalents of Debian's $*" >&2
        advise_archive
        exit 1
    fi
    if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
        echo "autogen.sh: --install-deps needs root or sudo" >&2
        exit 1
    fi
    echo "autogen.sh: installing with apt-get:" "$@"
    as_root apt-get -q update
    # shellcheck disable=SC2046 # one word a package
    [ -z "$archive_advice" ] || set -- $(list_offered "$@")
    keep_servers_off
    apt_install "$@"
    [ ! -e "$preset" ] || as_root rm "$preset"
}

has_raft() {
    pkg-config --atleast-version=$raft_version raft
}

# Whether apt's own sources have a libraft that is new enough.
offers_raft() {
    candidate=$(find_candidate libraft-dev)
    dpkg --compare-versions "${candidate:-0}" ge $raft_version
}

# Where apt gets Debian 12 from; nothing on any other system.
bookworm_mirror() {
    # shellcheck disable=SC2016 # apt's variable, not the shell's
    apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Codename: bookworm' \
        'Identifier: Packages' | grep -v '^cdrom:' | head -n 1
}

# With a source list and package lists of its own, so that apt's stay as they are.
install_raft_from_backports() ( # MIRROR
    folder=$(mktemp -d) || exit
    trap 'as_root rm -rf "$folder"' EXIT
    trap 'exit 1' HUP INT TERM
    # apt downloads as the user _apt.
    umask 022
    chmod 755 "$folder"
    mkdir -p "$folder/lists/partial"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $1" \
        "bookworm-backports main" >"$folder/backports.list"
    set -- env DEBIAN_FRONTEND=noninteractive apt-get -q \
        -o Dir::Etc::SourceList="$folder/backports.list" -o Dir::Etc::SourceParts=- \
        -o Dir::State::Lists="$folder/lists" -o APT::Default-Release=bookworm-backports \
        -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
    as_root "$@" --error-on=any update &&
        as_root "$@" -y --no-install-recommends --no-remove install libraft-dev
)

# Only clusters need it, so failing to get it stops nothing.
install_raft() {
    ! has_raft || return 0
    if offers_raft; then
        echo "autogen.sh: installing with apt-get: libraft-dev"
        apt_install libraft-dev || :
    elif mirror=$(bookworm_mirror) && [ -n "$mirror" ]; then
        echo "autogen.sh: Debian 12's libraft is too old, so libraft-dev is taken from" \
            "bookworm-backports. apt's sources are not changed."
        install_raft_from_backports "$mirror" || :
    fi
    ! has_raft || return 0
    echo "autogen.sh: libraft $raft_version or later could not be installed." \
        "Rill builds without it and runs as a single node, but not as a cluster." >&2
    advise_archive
}

# Debian's Node.js only where there is no other.
install_with_npm() { # FOLDER...
    command -v npm >/dev/null || install_deps nodejs npm
    for folder; do
        (cd "$folder" && npm install --silent --no-audit --no-fund --no-package-lock)
    done
}

packages='' for_developers=''
for option; do
    case $option in
    --install-deps) packages="$build_packages $check_packages" ;;
    --install-deps=run) packages=$build_packages ;;
    --list-deps) echo "$build_packages libraft-dev" | xargs -n 1 && exit ;;
    --install-deps=deb) packages="$build_packages $deb_packages" ;;
    --install-deps=dev)
        packages="$build_packages $check_packages $browser_packages
            $front_packages $sink_packages $dev_packages"
        for_developers=yes ;;
    --install-deps=bench) packages="$build_packages $bench_packages" ;;
    --help | -h) usage && exit ;;
    *) usage >&2 && exit 2 ;;
    esac
done

if [ -n "$packages" ]; then
    # Unquoted: one word a package.
    install_deps $packages
    install_raft
fi
[ -z "$for_developers" ] || {
    install_with_npm tests/browser tests/lint
    tests/clients/install.sh
}
if ! command -v autoreconf >/dev/null; then
    if command -v apt-get >/dev/null; then
        echo "autogen.sh: autoreconf is missing; ./autogen.sh --install-deps=run" \
            "installs it with everything else that Rill needs" >&2
    else
        echo "autogen.sh: autoreconf is missing; install autoconf and automake" >&2
    fi
    advise_archive
    exit 1
fi
autoreconf -fi
echo "autogen.sh: ./configure is ready"
