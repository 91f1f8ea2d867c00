# shellcheck shell=bash
# What each part of parts.txt builds and runs.
# shellcheck source=steps.sh
source .ci/steps.sh

# The long tests of build/dev, by their names. `clusters` runs all that no other part names.
core_tests='^release\.[^.]*\.(folder|postgres|export|stores|unchanged)$'
core_tests+='|^AllFeaturesInProcesses\.|^clients\.deployment$|^python-client$'
core_targets='quick-tests release-fixtures all-features-process-tests till-node till-client desk python-job-sender'
roll_tests='^release\.'
manual_tests='^manual\.|^examples\.'
house_tests='^compile-error\.|^(headers|package|new-project|fuzz|ci-steps|precompile)$'
container_tests='^(compose|debian-packages|readme-commands)$'

# configure [OPTION…]: build/dev.
configure() {
  { [[ -e build/dev/CMakeCache.txt ]] || cmake --preset ci; } &&
    cmake --preset dev -DTROUPE_LEAVE_TESTS_TO_ASAN=ON -DTROUPE_BENCH=OFF "$@"
} >/dev/null

# --- Builds ----------------------------------------------------------------------------------

build_core() { configure && BUILD_TARGETS=$core_targets build_for test-long; }
build_all() { configure && BUILD_TARGETS=all build_for test-long; }
build_house() { configure -DTROUPE_BENCH=ON && build_for test-long; }
build_endurance() { configure && build_for endurance; }
build_release() { build_for test-release; }
build_asan() { build_for sanitize asan; }
build_tsan() { build_for sanitize tsan; }

# --- Parts -----------------------------------------------------------------------------------

# long_suite NAME CTEST_FLAG…
long_suite() { BUILD_TARGETS=all suite "$1" test-long "${@:2}"; }

lint() { GLIBC_TUNABLES=$huge_pages ./bootstrap lint --times "$steps" "$@"; }

# part_core COMMIT: clang-tidy reads what was edited since then. The part makes its own builds,
# because the linters give their verdict first, and much can run after one build has failed.
part_core() {
  step "check: layers" python3 -B cmake/check_layers.py cmake/layers.txt "$PWD"
  step "check: documents" python3 -B cmake/check_docs.py "$PWD"
  start_idle step "build: asan" build_asan
  step lint lint --edited "$1"
  if step "build: core" build_core; then
    suite quick test
    BUILD_TARGETS=$core_targets suite "real nodes" test-long -R "$core_tests"
  fi
  await_idle && suite asan sanitize asan -LE simulated
}

part_simulations() { suite simulations sanitize asan -L simulated; }

part_release() {
  suite release test-release
  step "suite: foreign builds" ./bootstrap foreign-builds
}

part_clusters() {
  local others="$core_tests|$roll_tests|$manual_tests|$house_tests|$container_tests"
  # Real nodes judge by the clock, so they do not share the cores with simulations.
  long_suite "long tests" -E "$others" -LE cluster
  long_suite clusters -E "$others" -L cluster
}

part_threads() { suite tsan sanitize tsan; }

part_roll() {
  long_suite "released programs" -R "$roll_tests" -E "$core_tests"
  step "build and suite: roll" ./bootstrap roll
}

part_manual() {
  step "build: site" docs/build
  long_suite manual -R "$manual_tests"
  step "suite: browser" ./bootstrap browser
}

part_python() { step "suite: oldest and newest Python" .ci/pythons; }

part_house() { long_suite house -R "$house_tests"; }

part_tidy() {
  step "lint of all files" lint
  step "suite: lint's own tests" python3 -B .ci/lint.test.py Changes Findings
}

part_endurance() { suite endurance endurance; }

# These build in their containers, and need nothing but Docker here. Without it they fail.
part_containers() {
  step "suite: compose" cluster-tests/compose/run
  step "suite: Debian packages" cmake/package_test/in_container
  step "suite: README" cmake/package_test/from_checkout
}
