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
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [core, release, simulations, clusters, threads, roll, manual, python, house, tidy, endurance]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:trixie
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
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # the roll builds the last release
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16, CMake 4.4 and Node.js 26
        run: |
          micromamba create -y -q -p /opt/tools --override-channels -c conda-forge gxx_impl_linux-64=16 cmake=4.4 nodejs=26
          for name in c++ g++; do
            printf '#!/bin/sh\nexec /opt/tools/bin/x86_64-conda-linux-gnu-g++ --sysroot=/ "$@"\n' >/usr/local/bin/$name
            chmod +x /usr/local/bin/$name
          done
          ln -s /opt/tools/bin/{cmake,ctest,cpack,node,npm,npx} /usr/local/bin
        shell: bash
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ${{ matrix.part }}-${{ github.sha }}
          restore-keys: ${{ matrix.part }}-
      - run: .ci/run ${{ matrix.part }}

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
      - run: .ci/run containers
