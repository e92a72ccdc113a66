# A tag such as v0.5.0 publishes that version: see HACKING.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: azure/setup-helm@v4
      - name: Check the tag
        run: grep -F "AC_INIT([rill], [${GITHUB_REF_NAME#v}])" configure.ac
      - name: Build the files
        run: |
          docker run --rm --privileged -v "$PWD:/source:ro" -v "$RUNNER_TEMP/out:/out" \
              -v "$(command -v helm):/usr/local/bin/helm:ro" \
              -e "RILL_IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" debian:13 sh -ec '
            cp -r /source /rill && cd /rill
            ./autogen.sh --install-deps=run
            apt-get install -y mmdebstrap
            ./configure --with-raft
            make release
            mv release /out'
      - name: Start the archive
        run: |
          tar -xf "$RUNNER_TEMP"/out/release/rill-*-linux-*.tar.xz -C "$RUNNER_TEMP"
          "$RUNNER_TEMP"/rill-*-linux-*/bin/rill "$RUNNER_TEMP/events" &
          timeout 60 sh -c 'until curl -sf http://127.0.0.1:2113/health/live; do sleep 1; done'
          kill $! && wait $!
      - name: Build the image, and start it
        run: |
          docker build -f Containerfile -t "rill:${{ matrix.architecture }}" .
          docker run -d --name rill -e KURRENTDB_INSECURE=true "rill:${{ matrix.architecture }}"
          timeout 60 sh -c 'until docker exec rill rill --health-check; do sleep 1; done'
          docker save "rill:${{ matrix.architecture }}" | sudo tee "$RUNNER_TEMP/out/image.tar" >/dev/null
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: ${{ runner.temp }}/out

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {contents: write, packages: write}
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: azure/setup-helm@v4
      - uses: actions/download-artifact@v4
      - name: Publish the image and the chart
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker login ghcr.io -u "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for architecture in amd64 arm64; do
            docker load -i "$architecture/image.tar"
            docker tag "rill:$architecture" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create -t "$image" "$image-amd64" "$image-arm64"
          helm push "amd64/release/rill-${GITHUB_REF_NAME#v}.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Publish the files
        working-directory: amd64/release
        run: |
          cp ../../arm64/release/*{arm64,aarch64}.* .
          grep -E '(arm64|aarch64)\.' ../../arm64/release/SHA256SUMS >>SHA256SUMS
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGES.md." ./*
