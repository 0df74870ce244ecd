# Builds the Debian packages, the tarball, the image and the chart for a tag such as v0.5.0, on amd64.
# The artifact holdfast-<tag> has all of them and their checksums. Nothing is published, and the release gate does not run here.
# This workflow has been checked with actionlint, but it has not yet run on GitHub.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - name: Check that the tag matches the sources
        run: |
          version=${GITHUB_REF_NAME#v}
          if ! grep -qF "project(holdfast VERSION $version " CMakeLists.txt ||
            ! grep -qxF "version: $version" deploy/helm/Chart.yaml ||
            ! grep -qxF "appVersion: $version" deploy/helm/Chart.yaml; then
            echo "::error::CMakeLists.txt and deploy/helm/Chart.yaml must have the tag's version, $version."
            exit 1
          fi
          echo "VERSION=$version" >>"$GITHUB_ENV"
          mkdir -p build/artifacts

      # The Dockerfile's first stage runs deploy/package/guided on Debian 12. The next steps reuse that stage, so the packages,
      # the tarball and the image all come from one build.
      - name: Build the Debian packages
        run: docker build -f deploy/package/Dockerfile --target build -t holdfast-build .

      - name: Collect the packages, the tarball and the chart
        run: docker run --rm -v "$PWD/build/artifacts:/holdfast/build/artifacts" holdfast-build deploy/package/release --no-build

      - name: Build the image
        run: |
          docker build -f deploy/package/Dockerfile -t "holdfast:$VERSION" .
          docker run --rm --entrypoint holdfast-node "holdfast:$VERSION" --version
          docker save "holdfast:$VERSION" | gzip >"build/artifacts/holdfast-$VERSION-image.tar.gz"

      - name: Add the image's checksum
        working-directory: build/artifacts
        run: sha256sum -- *-image.tar.gz | sudo tee -a SHA256SUMS

      - uses: actions/upload-artifact@v6
        with:
          name: holdfast-${{ github.ref_name }}
          path: build/artifacts
          if-no-files-found: error
          compression-level: 0
