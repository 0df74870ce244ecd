# What CI runs after tests/run. CMakeLists.txt explains step().

step(build-dev 30 RUN "build dev programs simulators test_{common,node,sentinel}_metrics")
step(build-previous 30 RUN "use_previous_release")

step(processes 40 WAITS NEEDS build-dev build-previous RUN [=[
  use_previous_release
  pytest_by_file dev --tier ci -m 'not ci and not timing' "${SUITE[@]}"]=])
step(timing 20 NEEDS build-dev build-previous RUN [=[
  use_previous_release
  pytest dev -n 2 --dist loadfile -m timing "${SUITE[@]}"]=])
# Each of these cases has its own deployment, so the workers can share a file.
step(slow-cases 40 WAITS NEEDS build-dev build-previous RUN [=[
  use_previous_release
  echo "HOLDFAST_DRAW=$HOLDFAST_DRAW selects the same cases again."
  pytest dev -n 4 -m 'ci and not timing' "${SUITE[@]}"]=])
step(guarantees 20 NEEDS processes timing slow-cases RUN [=[
  [[ -n ${QUICK_TESTS_PASSED:-} ]] || STEP=integration tests/run integration
  "$PYTHON" tests/integration/support/guarantees.py "$LOGS"/{integration,processes,timing,slow-cases}.xml]=])
step(io-threads 20 WAITS NEEDS build-dev RUN [=[
  HOLDFAST_IO_THREADS=3 pytest_by_file dev \
    tests/integration/*/test_{connections,during_a_load,last_writes,memory_limits,proxy_links,strict_replies,tls}.py]=])
step(promtool 10 NEEDS build-dev RUN [=[
  GTEST_FILTER='*Promtool*' ctest --test-dir build/dev -R '_metrics$' --no-tests=error --output-on-failure]=])
step(package 20 WAITS NEEDS build-dev RUN "pytest dev --no-skips tests/integration/packaging/test_package_smoke.py")

# Like the release build, this one compiles each directory by itself. It finds a missing #include that merged directories hide.
step(build-asan 60 COMPUTES RUN "build asan servers test_fuzz_replay")
step(asan 20 WAITS NEEDS build-asan RUN [=[
  ctest --test-dir build/asan -R test_fuzz_replay --no-tests=error --output-on-failure
  HOLDFAST_SLOW=4 pytest asan -n 2 tests/integration/*/test_{bad_input,failover_time}.py]=])

step(simulators 40 COMPUTES NEEDS build-dev RUN "HOLDFAST_SIM_SEEDS=500 gtest dev simulator")

step(lint 40 COMPUTES RUN [=["$PYTHON" tests/tidy/lint.py]=])
step(format-and-types 20 COMPUTES RUN [=["$PYTHON" tests/tidy/check.py sizes format types]=])
# This checks every file that has a shell's #! line or a directive that names its shell.
step(shellcheck 20 COMPUTES RUN [=[
  find .ci deploy tests -name node_modules -prune -o -type f -print0 |
    xargs -0 awk '/^(#!.*[\/ ](ba)?sh( |$)|# shellcheck shell=)/ { print FILENAME } { nextfile }' | xargs shellcheck -x]=])
