#!/bin/sh
# Gets Kafka and the Standard Webhooks verifier for make check-sinks: into .clients, at the top.
# PostgreSQL and kcat come with ./autogen.sh --install-deps=dev.
set -e
cd "$(dirname "$0")"
to=$(realpath ../..)/.clients

if ! command -v mvn >/dev/null; then
    echo "install.sh: Kafka needs Java 17 or later, and Maven to fetch it" >&2
    exit 1
fi
mvn --quiet --batch-mode dependency:copy-dependencies -DoutputDirectory="$to/kafka"
[ -d "$to/python/standardwebhooks" ] ||
    /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --no-deps \
        --root-user-action ignore --target "$to/python/standardwebhooks" standardwebhooks==1.1.0
