# The landing tier for each change, and the groups at night. See docs/internals/testing.md.
name: checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch: # runs the groups

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  check:
    name: ${{ matrix.group || 'landing tier' }}
    strategy:
      fail-fast: false
      matrix:
        group: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '[""]'
          || '["consensus", "data", "apps", "network", "interfaces", "installed"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.group && 300 || 90 }}
    # The checks need Debian. They create namespaces, cgroups and loop devices, and overlays, which cannot lie on the container's own.
    container:
      image: node:20-bookworm
      options: --privileged --init --cgroupns=host
      volumes: ['/dev:/dev', /tmp, /var/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Earlier releases are built from the history.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.group
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run ${GROUP:+"$GROUP"}
        env:
          GROUP: ${{ matrix.group }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ matrix.group || 'landing' }}
          path: |
            .orion/checks/*.log
            .ci/passed.tsv
          include-hidden-files: true
          retention-days: 14
