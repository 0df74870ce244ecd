# The release gate, which tests the programs that a release ships. CMakeLists.txt explains step().
#
# To save time on two cores, it compiles only this version and the previous one, and does most of its other computing
# while servers wait. Whatever needs a further build, such as a sanitizer, is a job in search_jobs.py.

# build/guided has the programs that a release ships. Before the profile changes a few of their directories, the step keeps a copy
# for `costs`, because the previous release is built without a profile too.
step(build-packages 60 RUN [=[
  cmake --preset release -B build/guided -D HOLDFAST_PROFILE=
  build_guided holdfast-node holdfast-sentinel bench_load
  install -D -t build/unguided/bin build/guided/bin/{holdfast-node,holdfast-sentinel,bench_load}
  cp -r build/guided/lib build/unguided
  deploy/package/release
  build_guided programs
  pytest guided --no-skips tests/systems/test_artifacts.py]=])

# A step that COMPUTES gets only the time that the others leave, so its limit is generous.
step(build-previous 120 COMPUTES RUN "use_long_cases")
step(build-tests 120 COMPUTES NEEDS build-packages RUN "build_guided unit_tests simulators")
step(simulators 120 COMPUTES NEEDS build-tests RUN "HOLDFAST_SIM_SEEDS=1000 gtest guided simulator")

# These run while the previous release is compiled.
step(tarball 30 WAITS NEEDS build-packages RUN "HOLDFAST_BIN=$PWD/build/guided/bin tests/systems/tarball")
step(image 30 WAITS NEEDS build-packages RUN "HOLDFAST_IMAGE_PACKAGES=$PWD/build/artifacts image guided")
step(crashes 30 WAITS NEEDS build-packages RUN "HOLDFAST_CRASH_ROUNDS=100 pytest guided tests/integration/persistence/test_crash.py")
step(redis-suite 60 WAITS OPTIONAL NEEDS build-packages RUN [=[
  if [[ -z ${HOLDFAST_REDIS_CHECKOUT:-} ]]; then
    echo "Set HOLDFAST_REDIS_CHECKOUT to a checkout of Redis at the tag 7.0.15."
    exit 77
  fi
  tests/yardstick/run --node build/guided/bin/holdfast-node --redis "$HOLDFAST_REDIS_CHECKOUT" --logs "$LOGS/redis-suite"]=])

step(processes 90 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest_by_file guided --draw-io-threads -m 'not timing' "${SUITE[@]}" --ignore=tests/integration/failover/test_events.py]=])
step(events 60 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided -n 4 tests/integration/failover/test_events.py -k 'not whole-cache']=])
# This installs, upgrades and rolls back the packages.
step(packages 60 WAITS NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided --no-skips -n 2 --dist loadfile tests/integration/packaging/test_{package,package_proxy,package_smoke,upgrading}.py]=])

# These have the machine to themselves.
step(unit 20 NEEDS build-tests RUN "gtest guided unit")
step(timing 40 NEEDS build-packages build-previous RUN [=[
  use_long_cases
  pytest guided -n 2 --dist loadfile -m timing "${SUITE[@]}"]=])
step(failover-times 30 NEEDS build-packages RUN [=[
  HOLDFAST_TIME_LIMITS=1 pytest guided tests/integration/*/test_{failover_time,planned_failover,cluster_failover_time}.py]=])
step(costs 40 NEEDS build-packages build-previous RUN "tests/bench/costs --ours $PWD/build/unguided/bin")
step(kubernetes 60 NEEDS build-packages build-previous RUN "kubernetes guided tests/kubernetes/test_{guide,upgrades}.py")
