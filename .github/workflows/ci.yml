# .ci/run for every push and pull request, and with --all every night.
name: ci

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 240 || 90 }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests upgrade from earlier releases
          persist-credentials: false
      # Debian 12 lacks these, or has older ones than KurrentDB's clients need.
      - uses: actions/setup-go@v5
        with: {go-version-file: tests/clients/go/go.mod, cache: false}
      - uses: actions/setup-node@v4
        with: {node-version: 20}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      # An archive, since Debian's roots have owners and devices that only root can restore.
      - uses: actions/cache@v4
        with:
          path: ${{ runner.temp }}/cache.tar
          key: rill-${{ github.sha }}
          restore-keys: rill-
      - name: Run
        run: |
          cd "$RUNNER_TEMP"
          sudo install -d -m 1777 tmp
          sudo mkdir -p cache
          [ ! -f cache.tar ] || sudo tar -xf cache.tar --numeric-owner -C cache
          # Tests mount overlays and make namespaces. Docker's own overlay cannot hold another.
          docker run --rm --init --privileged -e CI=true -e XDG_CACHE_HOME=/cache \
              -v "$GITHUB_WORKSPACE:/src/rill" -v "$PWD/tmp:/tmp" -v "$PWD/cache:/cache/rill" \
              -v "$(go env GOROOT):/opt/go:ro" -v "$(dirname "$(dirname "$(command -v node)")"):/opt/node:ro" \
              -v "$(command -v micromamba):/usr/local/bin/micromamba:ro" debian:12 sh -ec '
            apt-get update
            apt-get install -y --no-install-recommends ca-certificates default-jdk-headless git maven
            git config --global safe.directory "*"
            PATH=/opt/go/bin:/opt/node/bin:$PATH /src/rill/.ci/run ${{ github.event_name == 'schedule' && '--all' || '' }}'
          sudo tar -cf cache.tar --numeric-owner -C cache --exclude ./builds .
