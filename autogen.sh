#!/bin/sh
# Makes ./configure.  See --help.
set -e

cd "$(dirname "$0")"

# What the build and `make run` need, then what `make check` needs beside it.
build_packages="build-essential autoconf automake pkg-config libdb5.3-dev
    libfcgi-dev libjansson-dev libnghttp2-dev libpcre2-dev libprotobuf-c-dev
    protobuf-c-compiler libuv1-dev libxml2-dev nettle-dev uuid-dev libcrypt-dev
    libcurl4-openssl-dev lighttpd curl"
check_packages="libcmocka-dev python3 python3-pytest python3-pytest-xdist
    python3-feedparser python3-grpcio python3-h2 python3-hypothesis
    python3-protobuf python3-seccomp systemd universal-ctags mandoc iproute2
    libfaketime nodejs"
# The web UI's tests, which are skipped without them; npm brings
# playwright-core, axe-core and cloudevents.
browser_packages="chromium-headless-shell"
# The tests of the other web servers that Rill stands behind, skipped likewise.
front_packages="nginx apache2-bin libapache2-mod-fcgid lighttpd-mod-openssl
    haproxy openssl"
# Only --enable-fuzz, `make format-check`, `make check-valgrind`, `make cppcheck`,
# `make lint` and `make deb` use these.
dev_packages="clang clang-format cppcheck libclang-rt-dev valgrind shellcheck
    pyflakes3 debhelper mmdebstrap python3-pip"

# What `make deb` needs: debian/control has the same libraries.
deb_packages="debhelper dpkg-dev fakeroot"

# What `make bench` compares with; without wrk it measures nothing.
bench_packages="wrk postgresql redis-server redis-tools etcd-server $front_packages
    python3 python3-pytest iproute2"

usage() {
    cat <<USAGE
usage: ./autogen.sh [--install-deps[=deb|=dev|=bench] | --list-deps]

Makes ./configure with autoreconf.
  --install-deps      first install the Debian packages that building, running
                      and testing Rill need (apt-get, by sudo if not root)
  --install-deps=dev  the same, and what only developers use: clang for the
                      fuzz targets and the layout of the code, valgrind, cppcheck,
                      nginx, Apache, HAProxy and TLS for the tests of what stands in
                      front, and Chromium with playwright-core (npm) for the tests of
                      the web UI, which are skipped without them, and linters;
                      clients of KurrentDB for the languages that are here
  --install-deps=deb  what make deb needs: to build Rill, and its package
  --install-deps=bench
                      what building Rill and make bench need: wrk, and what
                      Rill is compared with (PostgreSQL, Redis, etcd, nginx,
                      Apache); what is absent is left out
  --list-deps         only print what building and running Rill need
USAGE
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    else
        sudo "$@"
    fi
}

install_deps() {
    if ! command -v apt-get >/dev/null; then
        echo "autogen.sh: there is no apt-get here. --install-deps knows" \
            "Debian only; install what these packages hold: $*" >&2
        exit 1
    fi
    if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
        echo "autogen.sh: --install-deps needs root or sudo" >&2
        exit 1
    fi
    echo "autogen.sh: installing with apt-get:"
    printf '  %s\n' "$@"
    as_root apt-get -q update
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -y \
        --no-install-recommends install "$@"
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
    --list-deps) echo "$build_packages" | xargs -n 1 && exit ;;
    --install-deps=deb) packages="$build_packages $deb_packages" ;;
    --install-deps=dev)
        packages="$build_packages $check_packages $browser_packages
            $front_packages $dev_packages"
        for_developers=yes ;;
    --install-deps=bench) packages="$build_packages $bench_packages" ;;
    --help | -h) usage && exit ;;
    *) usage >&2 && exit 2 ;;
    esac
done

if [ -n "$packages" ]; then
    # Unquoted: one word a package.
    install_deps $packages
fi
[ -z "$for_developers" ] || {
    install_with_npm tests/browser tests/lint
    tests/clients/install.sh
}
if ! command -v autoreconf >/dev/null; then
    echo "autogen.sh: autoreconf is missing; ./autogen.sh --install-deps" \
        "installs it with everything else" >&2
    exit 1
fi
autoreconf -fi
echo "autogen.sh: ./configure is ready"
