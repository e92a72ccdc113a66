#!/bin/sh
# What autogen.sh and configure tell those whose system lacks something: that the archive
# needs no build.  Nothing on Debian 12 and later, whose packages have all that Rill needs.
# RILL_OS_RELEASE stands in for /etc/os-release.
set -e

release=${RILL_OS_RELEASE:-/etc/os-release}
ID='' VERSION_ID=''
# shellcheck source=/dev/null
[ ! -r "$release" ] || . "$release"
# Testing and unstable have no number.
if [ "$ID" = debian ] && [ "${VERSION_ID:-12}" -ge 12 ]; then
    exit 0
fi

version=$(sed -n 's/^AC_INIT(\[rill\], \[\(.*\)\])$/\1/p' "$(dirname "$0")/../configure.ac")
echo "The archive rill-$version-linux-$(uname -m).tar.xz needs no build, and has all of Rill" \
    "with its libraries: see docs/archive.md."
