# shellcheck shell=bash
# Runs the steps of .ci/run, and notes their times and failures.

steps=build/ci-times.txt
# They save a compiler up to a tenth of its time. Tests get none, because some measure their memory.
huge_pages=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864
timed_out=124 # the exit code of `timeout`
build_limit=() # a command that ends a build in time
failures=0

# step NAME COMMAND…: runs the command, and notes its time for times.py, and whether it has failed.
step() {
  local status=0
  timed_step "$@" || status=$?
  # Not by the note, which a kill or a full disk can prevent.
  ((status == 0)) || is_out_of_time "$status" || failures=$((failures + 1))
  return "$status"
}

is_out_of_time() { (($1 == timed_out && ${#build_limit[@]} > 0)); }

# The subshell has no other children, so the kernel's count of their time is that of the command.
timed_step() (
  name="$1" began=$SECONDS status=0
  "${@:2}" || status=$?
  if is_out_of_time "$status"; then
    name+=" (out of time)"
  elif ((status != 0)); then
    name+=" (failed)"
  fi
  read -ra counts <"/proc/$BASHPID/stat"
  echo "$((SECONDS - began)) $(((counts[15] + counts[16]) / $(getconf CLK_TCK))) $name" >>"$steps"
  echo "ci: $name ended after $SECONDS s" >&2
  exit "$status"
)

# build_for WORD…: builds what that command of ./bootstrap needs, and runs no test.
build_for() {
  BUILD_ERRORS_MAX=20 GLIBC_TUNABLES=$huge_pages "${build_limit[@]}" ./bootstrap "$@" --show-only >/dev/null
}

# suite NAME WORD…: runs the tests of that command of ./bootstrap. Flags of ctest may follow.
suite() { step "suite: $1" run_without_skips "$@"; }

run_without_skips() {
  local report="$PWD/build/${1// /-}-report.xml" status=0
  # ctest keeps only a part of each test's output, and the summary of skipped cases comes last.
  ./bootstrap "${@:2}" --output-junit "$report" --test-output-truncation head || status=$?
  python3 .ci/check_skips.py .ci/allowed-skips.txt "$report" && return "$status"
}

# Tests with real nodes mostly wait. An idle job uses the processor time that these leave, and no
# other. `set -m` gives it a process group, so that it ends with the run.
idle_job=

# start_idle COMMAND…: runs it in the background.
start_idle() {
  set -m
  (
    chrt --idle --pid 0 "$BASHPID" || renice -n 19 -p "$BASHPID"
    "$@"
  ) </dev/null >build/idle-job.log 2>&1 &
  set +m
  idle_job=$!
}

# Shows the idle job's output, and fails if it has failed.
await_idle() {
  local status=0
  wait "$idle_job" || status=$?
  idle_job=
  cat build/idle-job.log
  ((status == 0)) || step "idle job" false # one that was killed has noted nothing
}

end_idle() { [[ -z "$idle_job" ]] || kill -- "-$idle_job" 2>/dev/null; }
