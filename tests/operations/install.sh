#!/bin/sh
# Gets the tools of make check-operations: into .clients, at the top. Prometheus and helm are
# from conda-forge; Kubernetes' schemas and OpenTelemetry's messages are from PyPI.
set -e
to=$(realpath "$(dirname "$0")/../..")/.clients/operations

if [ ! -x "$to/bin/helm" ] && ! command -v micromamba >/dev/null; then
    echo "install.sh: install micromamba, or put helm and prometheus into $to/bin" >&2
    exit 1
fi
[ -x "$to/bin/helm" ] ||
    micromamba create --yes --quiet --prefix "$to" --channel conda-forge kubernetes-helm prometheus
"$(dirname "$0")/../s3/install.sh"
[ -d "$to/python" ] || "${PYTHON:-/usr/bin/python3}" -m pip install --quiet --target "$to/python" \
    kubernetes-validate==1.37.0 opentelemetry-proto==1.46.2 grpcio
