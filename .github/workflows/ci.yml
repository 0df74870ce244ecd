# Runs .ci/run on Debian 12.
# This workflow has been checked with actionlint, but it has not yet run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

# Only a pull request's runs replace each other, because each push lints just its own changes.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:bookworm
      # The tests create namespaces, mounts and control groups, and need an init process that reaps orphans.
      options: --privileged --init
    steps:
      # Without Git, the checkout would be an archive that has no history.
      - name: Install what the actions need
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The previous release is built from the history.
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false

      - run: deploy/install-toolchain --node

      - name: Restore the compiler cache and the peers
        id: cache
        uses: actions/cache/restore@v5
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/holdfast-peers
          key: bookworm-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: bookworm-

      # A first push, a forced push and a manual run have no usable base. The linters then choose their own.
      - name: Choose the base commit for the linters
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          if git merge-base --is-ancestor "$BASE" HEAD 2>/dev/null; then
            echo "HOLDFAST_LINT_BASE=$BASE" >>"$GITHUB_ENV"
          fi

      - run: .ci/run
        env:
          CCACHE_MAXSIZE: 2G

      - name: Save the compiler cache and the peers, even if a test has failed
        if: ${{ !cancelled() && steps.cache.outcome == 'success' }}
        uses: actions/cache/save@v5
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/holdfast-peers
          key: ${{ steps.cache.outputs.cache-primary-key }}

      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ github.run_attempt }}
          path: build/logs
          retention-days: 14
