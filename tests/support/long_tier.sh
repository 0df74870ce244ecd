# shellcheck shell=bash
# The stage `long` of tests/run, which sources this file. It takes many hours, and needs an otherwise idle machine.

step build-long build release all
step build-long-asan build asan asan_tests simulators
step npm-packages npm_packages
step lint-all "$PYTHON" tests/tidy/lint.py --all

rm -rf build/debian
if step packages build release deb && step debian tests/support/debian_root build/debian build/release/packages/holdfast_*.deb; then
  HOLDFAST_DEBIAN=$PWD/build/debian step package-long pytest release tests/integration/test_package.py
fi

rm -rf build/image-base
if step image-base tests/support/image_base build/image-base; then
  HOLDFAST_IMAGE_BASE=$PWD/build/image-base step image pytest release tests/integration/test_image.py
fi

if [[ -n ${HOLDFAST_REDIS_CHECKOUT:-} ]]; then
  step redis-suite tests/yardstick/run --redis "$HOLDFAST_REDIS_CHECKOUT" --logs "$LOGS/redis-suite"
else
  skip redis-suite "set HOLDFAST_REDIS_CHECKOUT to a checkout of Redis at the tag 7.0.15"
fi

# The simulators continue after the 2,000 seeds of the fast tier.
simulate() { HOLDFAST_SIM_FIRST_SEED=2001 HOLDFAST_SIM_SEEDS=$3 "build/$1/bin/$2"; }
step simulation-long simulate release test_simulation 108000
step simulation-long-asan simulate asan test_simulation 20000
step cluster-simulation-long simulate release test_cluster_simulation 50000
step strict-simulation-long simulate release test_strict_simulation 50000
step replication-simulation-long simulate release test_replication_simulation 50000
step mutations "$PYTHON" tests/simulation/mutations.py
HOLDFAST_SNAPSHOT_ROUNDS=10000 HOLDFAST_SNAPSHOT_SEED=1000 step snapshots-long build/release/bin/test_node_commands \
  --gtest_filter='SnapshotModel.*'

# These steps also hold their tests to the time limits.
timed() { HOLDFAST_TIME_LIMITS=1 pytest release "$@"; }
on_kubernetes() { tests/kubernetes/bed "$PYTHON" -m pytest -n 2 --junitxml "$REPORT" tests/kubernetes; }
step time-limits tests/bench/run --no-build time-limits
HOLDFAST_FAILOVER_ROUNDS=100 step failover-long timed tests/integration/test_failover_time.py
HOLDFAST_MASS_PRIMARIES=20 step mass-failover-long timed tests/integration/test_mass_failover.py
HOLDFAST_SCALE_PRIMARIES=1000 step sentinel-scale-long timed tests/integration/test_sentinel_scale.py
HOLDFAST_PLANNED_ROUNDS=20 step planned-failover-long timed tests/integration/test_planned_failover.py
HOLDFAST_CLUSTER_FAILOVERS=20 step cluster-long timed tests/interop/test_cluster_clients.py tests/integration/test_cluster_partitions.py
HOLDFAST_LINK_SECONDS=60 HOLDFAST_LINK_CUT=30 step slow-link-long timed tests/integration/test_slow_link.py
HOLDFAST_REPLICATION_SECONDS=60 HOLDFAST_REPLICATION_SEED=2 step replication-long timed tests/interop/test_replication_matrix.py

if obstacle=$(tests/kubernetes/bed --check); then
  HOLDFAST_BIN=$PWD/build/release/bin HOLDFAST_TIME_LIMITS=1 step kubernetes on_kubernetes
else
  skip kubernetes "$obstacle"
fi

HOLDFAST_RESTART_STEPS=all step sentinel-restarts-long pytest release tests/integration/test_sentinel_restarts.py
HOLDFAST_MIXED_FAILOVERS=30 step mixed-quorum-long pytest release tests/interop/test_mixed_quorum.py
HOLDFAST_PROXY_FAILOVERS=1000 step proxy-failovers-long pytest release tests/integration/test_proxy_failovers.py
HOLDFAST_CRASH_ROUNDS=1000 step crash-long pytest release tests/integration/test_crash.py
HOLDFAST_SLOW=4 step integration-asan-long pytest asan tests/integration tests/interop
HOLDFAST_DIFFERENTIAL_COMMANDS=200000 HOLDFAST_DIFFERENTIAL_SEED=2 step differential-long pytest release \
  tests/integration/test_differential.py tests/integration/test_small_values.py
HOLDFAST_SCRIPTS=100000 HOLDFAST_DIFFERENTIAL_SEED=2 step scripts-long pytest release tests/integration/test_scripts.py
HOLDFAST_CROWD_SEED=100 HOLDFAST_CROWD_SEEDS=100 HOLDFAST_CROWD_SECONDS=5 step crowd-long pytest release tests/integration/test_crowd.py
HOLDFAST_STATES=all HOLDFAST_STATES_SEED=2 step states-long pytest release tests/integration/test_server_states.py
HOLDFAST_FAULT_SECONDS=900 step faults-long pytest release tests/integration/test_faults.py
HOLDFAST_EVENT_SECONDS=3600 step events-long pytest release tests/integration/test_events.py
HOLDFAST_JOBS=100000 step jobs-long pytest release tests/interop/test_jobs_*.py

for corpus in tests/fuzz/corpus/*/; do
  target=$(basename "$corpus")
  step "fuzz-$target" tests/fuzz/run -b "$target" "${HOLDFAST_FUZZ_SECONDS:-3600}"
done
