#!/usr/bin/env bash
# The steps of the long tier, for tests/run. `long_tier.sh <step>` runs one step, and without an argument it lists them.
#
# Each step builds what it needs. To end within an hour on a new machine with two cores, a step should test for at most 35 minutes.
# Divide longer work into parts, which become the steps <name>-1, <name>-2 and so on.

set -euo pipefail
# shellcheck source=tests/support/commands.sh
source tests/support/commands.sh

# Each line has a name, the number of parts and a description. run_step has the commands.
STEPS="\
tidy-long                    1  Compiles each header alone.
unit-long                    1  Runs the simulators with their default number of seeds.
integration-long             3  Runs every case of the tests with real processes.
integration-long-threads     3  Runs those cases with I/O threads.
integration-long-packages    1  Installs, upgrades and rolls back the packages on a copy of this system.
asan-long                    1  Runs the simulators under AddressSanitizer.
tsan-long                    1  Scrapes a whole group under ThreadSanitizer.
package-long                 1  Tests the packages on a minimal Debian.
image                        1  Builds and tests the container image.
debian13                     1  Builds and tests Holdfast on Debian 13.
arm64                        1  Builds for arm64, and tests under emulation.
tarball                      1  Builds the tarball, and runs it on other systems.
compilers                    1  Compiles with other compilers and library versions.
redis-suite                  1  Runs Redis's unit suite, if HOLDFAST_REDIS_CHECKOUT names a checkout.
simulation-long              6  Runs 18,000 seeds of the sentinel simulator.
simulation-long-asan        10  Runs 2,000 of those seeds under AddressSanitizer.
cluster-simulation-long      4  Runs 12,500 seeds of the cluster simulator.
strict-simulation-long       4  Runs 12,500 seeds of the strict simulator.
group-simulation-long        4  Runs 12,500 seeds of the group simulator.
replication-simulation-long  2  Runs 25,000 seeds of the replication simulator.
sites-simulation-long        1  Runs 50,000 seeds of the sites simulator.
site-groups-simulation-long  1  Runs 50,000 seeds of the site groups simulator.
mutations                    1  Checks that the simulators find planted bugs.
snapshots-long               1  Compares 10,000 snapshots with a model.
time-limits-unit             1  Holds the unit tests to their time limits.
time-limits                  8  Holds the tests with real processes to their time limits.
failover-long                4  Times 100 failovers of each kind.
busy-soak-long               1  Checks that 30 minutes of heavy work on a saturated machine cause no failover.
mass-failover-long           1  Times the failover of 20 primaries.
sentinel-scale-long          1  Times a sentinel with 1,000 primaries.
planned-failover-long        1  Times 20 planned failovers of each kind.
cluster-long                 2  Times cluster clients through 20 failovers, and partitions.
slow-link-long               1  Replicates over slow and interrupted connections.
replication-long             1  Replicates between Holdfast and Redis under writes.
kubernetes                   7  Tests the Helm chart on a throwaway cluster.
sentinel-restarts-long       1  Kills sentinels at every step of a failover.
mixed-quorum-long            1  Fails over 30 times with sentinels of Holdfast and Redis.
proxy-failovers-long         2  Fails over about 500 times behind the proxy.
proxy-upgrades-long          1  Upgrades the proxy 100 times under busy clients.
crash-long                   1  Crashes a node 1,000 times.
integration-asan-long        8  Runs every case with real processes under AddressSanitizer.
differential-long            3  Compares 200,000 commands per test with Redis.
scripts-long                 2  Compares 100,000 scripts with Redis.
crowd-long                   1  Runs 100 crowds of clients that disturb each other.
states-long                  1  Sends every request in every state of a server.
faults-long                  4  Checks a strict group's history under 15 minutes of faults.
events-long                  3  Draws operational events for 20 minutes.
whole-long                   3  Runs every event, job queue and client on the deployments with all features.
whole-soak-long              2  Checks one of those deployments for leaks, under 35 minutes of events.
sites-soak-long              2  Runs three sites, 80 ms apart, through 30 minutes of kills and partitions.
jobs-long                    2  Runs 100,000 jobs through the job queues.
$(for corpus in tests/fuzz/corpus/*/; do echo "fuzz-$(basename "$corpus") 2 Fuzzes this target for 30 minutes."; done)"

# Ends the step with the status that `step` counts as skipped.
skip() {
  echo "$1"
  exit 77
}

# processes <pytest argument>...: runs this part of the given tests, one at a time.
processes() {
  build release programs
  [[ $* != *tests/interop* ]] || npm_packages
  pytest release "--part=$part/$parts" "$@"
}

timed() { HOLDFAST_TIME_LIMITS=1 processes "$@"; }

whole_suite() {
  build_previous
  processes "${SUITE[@]}" "$@"
}

# simulate <preset> <simulator> <seeds per part>: runs two halves side by side, after the 2,000 seeds that unit-long covers.
# That step also finds the planted faults.
simulate() {
  local first=$((2001 + (part - 1) * $3)) half=$(($3 / 2))
  build "$1" "$2"
  printf '%s\n' "$first" $((first + half)) |
    xargs -P 2 -I '{}' env 'HOLDFAST_SIM_FIRST_SEED={}' HOLDFAST_SIM_SEEDS="$half" "build/$1/bin/$2" '--gtest_filter=-*/Planted.*'
}

run_step() {
  local obstacle by_file=(-n "${WORKERS:-8}" --dist loadfile)
  case $name in
    tidy-long) "$PYTHON" tests/tidy/check.py headers ;;
    unit-long)
      build release simulators
      gtest release simulators
      ;;
    integration-long) whole_suite "${by_file[@]}" ;;
    integration-long-threads) HOLDFAST_IO_THREADS=3 whole_suite "${by_file[@]}" ;;
    integration-long-packages)
      build_previous
      processes -n 2 --dist loadfile tests/integration/test_{package,package_proxy,upgrading}.py
      ;;
    asan-long)
      build asan simulators
      HOLDFAST_SIM_SEEDS=200 gtest asan --skip '*/Planted.*' simulators
      ;;
    tsan-long)
      build tsan holdfast-node holdfast-sentinel
      HOLDFAST_SLOW=6 pytest tsan tests/integration/test_prometheus.py::test_prometheus_scrapes_all_six
      ;;

    package-long)
      rm -rf build/debian
      build release deb
      tests/support/debian_root build/debian build/release/packages/holdfast_*.deb
      HOLDFAST_DEBIAN=$PWD/build/debian processes tests/integration/test_package.py
      ;;
    image)
      rm -rf build/image-base
      tests/support/image_base build/image-base
      HOLDFAST_IMAGE_BASE=$PWD/build/image-base processes tests/integration/test_image.py
      ;;
    # These scripts choose their own tests, and must not inherit the additional cases.
    debian13 | arm64 | tarball | compilers) env -u HOLDFAST_LONG -u HOLDFAST_CI -u HOLDFAST_PREVIOUS_BIN "tests/systems/$name" ;;
    redis-suite)
      [[ -n ${HOLDFAST_REDIS_CHECKOUT:-} ]] || skip "Set HOLDFAST_REDIS_CHECKOUT to a checkout of Redis at the tag 7.0.15."
      build release programs
      tests/yardstick/run --redis "$HOLDFAST_REDIS_CHECKOUT" --logs build/logs/redis-suite
      ;;

    simulation-long) simulate release test_simulation 18000 ;;
    simulation-long-asan) simulate asan-optimized test_simulation 2000 ;;
    cluster-simulation-long) simulate release test_cluster_simulation 12500 ;;
    strict-simulation-long) simulate release test_strict_simulation 12500 ;;
    group-simulation-long) simulate release test_group_simulation 12500 ;;
    replication-simulation-long) simulate release test_replication_simulation 25000 ;;
    sites-simulation-long) simulate release test_sites_simulation 50000 ;;
    site-groups-simulation-long) simulate release test_site_groups_simulation 50000 ;;
    mutations)
      build release simulators
      "$PYTHON" tests/simulation/mutations.py
      ;;
    snapshots-long)
      build release test_node_commands
      HOLDFAST_SNAPSHOT_ROUNDS=10000 HOLDFAST_SNAPSHOT_SEED=1000 build/release/bin/test_node_commands --gtest_filter='SnapshotModel.*'
      ;;

    time-limits-unit)
      build release unit_tests
      HOLDFAST_TIME_LIMITS=1 JOBS=1 gtest release unit_tests
      ;;
    time-limits) HOLDFAST_TIME_LIMITS=1 whole_suite ;;
    failover-long) HOLDFAST_FAILOVER_ROUNDS=100 timed tests/integration/test_failover_time.py ;;
    busy-soak-long) HOLDFAST_SOAK_SECONDS=1800 processes -s tests/integration/test_busy_soak.py ;;
    mass-failover-long) HOLDFAST_MASS_PRIMARIES=20 timed tests/integration/test_mass_failover.py ;;
    sentinel-scale-long) HOLDFAST_SCALE_PRIMARIES=1000 timed tests/integration/test_sentinel_scale.py ;;
    planned-failover-long) HOLDFAST_PLANNED_ROUNDS=20 timed tests/integration/test_planned_failover.py ;;
    cluster-long) HOLDFAST_CLUSTER_FAILOVERS=20 timed tests/interop/test_cluster_clients.py tests/integration/test_cluster_partitions.py ;;
    slow-link-long) HOLDFAST_LINK_SECONDS=60 HOLDFAST_LINK_CUT=30 timed tests/integration/test_slow_link.py ;;
    replication-long) HOLDFAST_REPLICATION_SECONDS=60 HOLDFAST_REPLICATION_SEED=2 timed tests/interop/test_replication_matrix.py ;;
    kubernetes)
      obstacle=$(HOLDFAST_CI='' tests/kubernetes/bed --check) || skip "$obstacle"
      build release programs
      build_previous
      HOLDFAST_BIN=$PWD/build/release/bin HOLDFAST_TIME_LIMITS=1 tests/kubernetes/bed \
        "$PYTHON" -m pytest -n 2 --junitxml "$REPORT" tests/kubernetes "--part=$part/$parts"
      ;;

    sentinel-restarts-long) HOLDFAST_RESTART_STEPS=all processes tests/integration/test_sentinel_restarts.py ;;
    mixed-quorum-long) HOLDFAST_MIXED_FAILOVERS=30 processes tests/interop/test_mixed_quorum.py ;;
    proxy-failovers-long)
      build release programs
      # The number of failovers also seeds their order, so each part uses another number.
      HOLDFAST_PROXY_FAILOVERS=$((499 + part)) pytest release tests/integration/test_proxy_failovers.py
      ;;
    proxy-upgrades-long) HOLDFAST_PROXY_UPGRADES=100 processes tests/integration/test_proxy_takeover.py -k busy_clients ;;
    crash-long) HOLDFAST_CRASH_ROUNDS=1000 processes tests/integration/test_crash.py ;;
    integration-asan-long)
      build_previous
      build asan programs
      npm_packages
      HOLDFAST_SLOW=4 pytest asan -n 2 --dist loadfile "--part=$part/$parts" "${SUITE[@]}"
      ;;
    differential-long)
      HOLDFAST_DIFFERENTIAL_COMMANDS=200000 HOLDFAST_DIFFERENTIAL_SEED=2 processes tests/integration/test_{differential,small_values}.py
      ;;
    scripts-long) HOLDFAST_SCRIPTS=100000 HOLDFAST_DIFFERENTIAL_SEED=2 processes tests/integration/test_scripts.py ;;
    crowd-long) HOLDFAST_CROWD_SEED=100 HOLDFAST_CROWD_SEEDS=100 HOLDFAST_CROWD_SECONDS=5 processes tests/integration/test_crowd.py ;;
    states-long) HOLDFAST_STATES=all HOLDFAST_STATES_SEED=2 processes tests/integration/test_server_states.py ;;
    faults-long) HOLDFAST_FAULT_SECONDS=900 processes tests/integration/test_faults.py ;;
    events-long)
      build_previous
      HOLDFAST_EVENT_SECONDS=3600 processes tests/integration/test_events.py
      ;;
    whole-long) HOLDFAST_CLIENT_FAILOVERS=20 processes tests/integration/test_events.py tests/interop/test_proxy_clients.py -k whole- ;;
    whole-soak-long) HOLDFAST_WHOLE_SECONDS=${HOLDFAST_WHOLE_SECONDS:-2100} processes -s tests/integration/test_whole_soak.py ;;
    sites-soak-long)
      build release programs
      HOLDFAST_SITES_MINUTES=30 HOLDFAST_SITES_SEED=$part pytest release -s tests/integration/test_sites_soak.py
      ;;
    jobs-long) HOLDFAST_JOBS=100000 processes tests/interop/test_jobs_*.py ;;
    fuzz-*) tests/fuzz/run -b "${name#fuzz-}" $(((${HOLDFAST_FUZZ_SECONDS:-3600} + parts - 1) / parts)) ;;
    *)
      echo "The step $name has no commands." >&2
      exit 2
      ;;
  esac
}

while read -r name parts description; do
  for ((part = 1; part <= parts; part++)); do
    step=$name
    ((parts == 1)) || step+=-$part
    if (($# == 0)); then
      printf '%-31s %s\n' "$step" "$description"
    elif [[ $step == "$1" ]]; then
      HOLDFAST_LONG=1 run_step </dev/null
      exit
    fi
  done
done <<<"$STEPS"
(($# == 0))
