#!/bin/sh
# Gets SeaweedFS, the S3 server of make check-s3, from conda-forge: into .clients, at the top.
set -e
to=$(realpath "$(dirname "$0")/../..")/.clients/seaweedfs

mkdir -p "${to%/*}"
exec 9>"$to.lock" # two of CI's steps need it
flock 9
[ ! -x "$to/bin/weed" ] || exit 0
if ! command -v micromamba >/dev/null; then
    echo "install.sh: install micromamba, or put SeaweedFS 4 at $to/bin/weed" >&2
    exit 1
fi
micromamba create --yes --quiet --prefix "$to" --channel conda-forge 'seaweedfs>=4.18'
