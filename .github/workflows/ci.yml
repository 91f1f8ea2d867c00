# One job for each part of .ci/parts.txt, so that none is left out.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  part:
    name: ${{ matrix.part }} on ${{ matrix.debian }}
    strategy:
      fail-fast: false
      matrix:
        part: [core, release, simulations, clusters, threads, roll, manual, house, tidy, endurance]
        debian: ${{ fromJSON(github.event_name == 'schedule' && '["bookworm", "trixie"]' || '["bookworm"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:${{ matrix.debian }}
      # Tests make network namespaces and mount small disks, and killed nodes leave orphans.
      options: --privileged --init --volume /dev:/dev
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install what the next steps need
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git procps zstd
          git config --global --add safe.directory '*'
          sysctl vm.mmap_rnd_bits=28  # the sanitizers of Clang 14 cannot run with more
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # the roll builds the last release
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ${{ matrix.debian }}-${{ matrix.part }}-${{ github.sha }}
          restore-keys: ${{ matrix.debian }}-${{ matrix.part }}-
      - run: .ci/run ${{ matrix.part }}

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
      - run: .ci/run containers
