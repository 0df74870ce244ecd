# The release gate. CMakeLists.txt explains step().

# build/guided has the programs that a release ships.
step(build-packages 60 RUN [=[
  deploy/package/release
  cmake --build build/guided -j "${JOBS:-$(nproc)}" --target programs
  pytest guided --no-skips tests/systems/test_artifacts.py]=])
step(build-previous 40 RUN "use_long_cases")

step(processes 120 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest_by_file guided -m 'not timing' "${SUITE[@]}" --ignore=tests/integration/failover/test_events.py]=])
step(events 90 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided -n 4 tests/integration/failover/test_events.py -k 'not whole-cache']=])
step(timing 40 NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided -n 2 --dist loadfile -m timing "${SUITE[@]}"]=])
step(io-threads 40 NEEDS build-packages build-previous RUN [=[
  use_previous_release
  HOLDFAST_IO_THREADS=3 pytest_by_file guided -m 'not ci and not timing' "${SUITE[@]}"]=])
step(crashes 30 WAITS NEEDS build-packages RUN "HOLDFAST_CRASH_ROUNDS=100 pytest guided tests/integration/persistence/test_crash.py")
step(failover-times 30 NEEDS build-packages RUN [=[
  HOLDFAST_TIME_LIMITS=1 pytest guided tests/integration/*/test_{failover_time,planned_failover,cluster_failover_time}.py]=])
step(redis-suite 60 WAITS OPTIONAL NEEDS build-packages RUN [=[
  if [[ -z ${HOLDFAST_REDIS_CHECKOUT:-} ]]; then
    echo "Set HOLDFAST_REDIS_CHECKOUT to a checkout of Redis at the tag 7.0.15."
    exit 77
  fi
  tests/yardstick/run --node build/guided/bin/holdfast-node --redis "$HOLDFAST_REDIS_CHECKOUT" --logs "$LOGS/redis-suite"]=])

# These install, upgrade and roll back what a release ships.
step(packages 60 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided --no-skips -n 2 --dist loadfile tests/integration/packaging/test_{package,package_proxy,package_smoke,upgrading}.py]=])
step(tarball 30 WAITS NEEDS build-packages RUN "HOLDFAST_BIN=$PWD/build/guided/bin tests/systems/tarball")
step(image 30 WAITS NEEDS build-packages RUN "HOLDFAST_IMAGE_PACKAGES=$PWD/build/artifacts image guided")
step(kubernetes 60 NEEDS build-packages build-previous RUN "kubernetes guided tests/kubernetes/test_{guide,upgrades}.py")
step(debian13 30 RUN "tests/systems/debian --demo 13")
step(arm64 40 RUN "tests/systems/arm64 --demo")

step(build-release 120 COMPUTES RUN "build release programs unit_tests simulators")
step(unit 20 NEEDS build-release RUN "gtest release unit")
# On the release build, this test makes its package with the commands of install.md.
step(install-guide 30 WAITS NEEDS build-release RUN "pytest release --no-skips tests/integration/packaging/test_package_smoke.py")
step(simulators 60 COMPUTES NEEDS build-release RUN "HOLDFAST_SIM_SEEDS=2000 gtest release simulator")
step(fresh-seeds 30 NEEDS build-release RUN "tests/search 10m simulators")
step(mutations 90 COMPUTES NEEDS build-release RUN [=["$PYTHON" tests/simulation/mutations.py]=])
step(costs 40 NEEDS build-release RUN "tests/bench/costs")

step(build-asan 120 COMPUTES RUN "build asan asan_tests")
step(asan 40 NEEDS build-asan RUN "gtest asan asan")
step(build-tsan 120 COMPUTES RUN "build tsan tsan_tests servers")
# The tests that damage files or crash at every step are slow under ThreadSanitizer, and the other steps run them.
step(tsan 40 NEEDS build-tsan RUN [=[
  GTEST_FILTER='-*SurvivesGarbage*:*RandomDamage*:*TornTail*:*FileChecks*:*AppendOnlyCrash.A*' gtest tsan tsan
  export HOLDFAST_SLOW=6
  HOLDFAST_LONG=1 pytest tsan --no-skips tests/integration/packaging/test_tutorial.py::test_append_only_can_be_switched_on_and_kept \
    tests/integration/monitoring/test_prometheus.py::test_{a_scrape_works_while_the_node_is_busy,prometheus_scrapes_all_six} \
    tests/integration/node/test_tls.py::test_plain_and_encrypted_clients_side_by_side
  HOLDFAST_IO_THREADS=3 pytest tsan -n 3 tests/integration/*/test_{connections,last_writes}.py -k 'not sentinel']=])
