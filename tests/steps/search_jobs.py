"""The jobs among which tests/search divides its time.

A job's commands run in Bash with the functions of tests/support/commands.sh, and SEED is a fresh number in every run. They exit
with 77 if this machine cannot run them.
"""

import dataclasses
import pathlib

# Each kind gets this share of the time. The simulators have found by far the most faults.
SHARES = {"simulators": 0.5, "fuzzers": 0.1, "soaks": 0.2, "variants": 0.2}
CORPUS = pathlib.Path(__file__).resolve().parents[1] / "fuzz/corpus"
PROGRAMS = "install_for gate; build release programs"
WITH_PEERS = f"{PROGRAMS}; use_long_cases"


@dataclasses.dataclass(frozen=True)
class Job:
    kind: str
    name: str
    minutes: float  # an estimate for two cores, without the preparation
    preparation: str  # installs and builds what the commands need
    commands: str


def simulator(name: str, binary: str, seeds: int, preset: str = "release", kind: str = "simulators", minutes: float = 1) -> Job:
    """Runs `seeds` consecutive seeds on each core. The planted faults have fixed seeds, so they are left out."""
    return Job(kind, name, minutes, f"deploy/install-packages build; build {preset} {binary}", f"""
        jobs=${{JOBS:-$(nproc)}}
        echo "Running the seeds from $SEED to $((SEED + jobs * {seeds} - 1))."
        seq "$SEED" {seeds} $((SEED + (jobs - 1) * {seeds})) | xargs -P 0 -I @ \\
          env HOLDFAST_SIM_FIRST_SEED=@ HOLDFAST_SIM_SEEDS={seeds} build/{preset}/bin/{binary} --gtest_filter='-*/Planted.*:*.Finds*'""")


def in_parts(job: Job, parts: int) -> list[Job]:
    """Divides a job whose last command runs pytest. Its minutes are those of one part."""
    if parts == 1:
        return [job]
    return [dataclasses.replace(job, name=f"{job.name}-{part}", commands=f"{job.commands} --part={part}/{parts}")
            for part in range(1, parts + 1)]


def soak(name: str, minutes: float, settings: str, tests: str, parts: int = 1, preparation: str = PROGRAMS) -> list[Job]:
    """Runs tests with real processes, one at a time. `settings` are variables without their prefix HOLDFAST_."""
    variables = " ".join(f"HOLDFAST_{setting}" for setting in ["LONG=1", *settings.split()])
    return in_parts(Job("soaks", name, minutes, preparation, f"{variables} pytest release -o faulthandler_timeout=0 -rP tests/{tests}"), parts)


def variant(name: str, minutes: float, commands: str, parts: int = 1, preparation: str = "install_for gate") -> list[Job]:
    """Repeats tests with another build, system or setting."""
    return in_parts(Job("variants", name, minutes, preparation, commands), parts)


JOBS = [
    simulator("sentinel-simulator", "test_simulation", 500),
    simulator("cluster-simulator", "test_cluster_simulation", 500),
    simulator("group-simulator", "test_group_simulation", 500),
    simulator("proxy-simulator", "test_proxy_simulation", 2000),
    simulator("sites-simulator", "test_sites_simulation", 2000),
    simulator("site-groups-simulator", "test_site_groups_simulation", 2000),
    simulator("archive-simulator", "test_archive_simulation", 2000),

    *(Job("fuzzers", f"fuzz-{corpus.name}", 3, f"deploy/install-packages build clang; build fuzz fuzz_{corpus.name}",
          f"tests/fuzz/run {corpus.name} 180 -seed=$SEED") for corpus in sorted(CORPUS.iterdir())),

    Job("soaks", "snapshots", 5, "deploy/install-packages build; build release test_node_commands",
        "HOLDFAST_SNAPSHOT_ROUNDS=2000 HOLDFAST_SNAPSHOT_SEED=$SEED build/release/bin/test_node_commands --gtest_filter='SnapshotModel.*'"),
    *soak("crash", 30, "CRASH_ROUNDS=1000 CRASH_SEED=$SEED", "integration/persistence/test_crash.py"),
    *soak("differential", 30, "DIFFERENTIAL_COMMANDS=200000 DIFFERENTIAL_SEED=$SEED", "integration/node/test_{differential,small_values}.py", 3),
    *soak("differential-newer", 15, "DIFFERENTIAL_SEED=$SEED", "integration/*/test_{differential_newer,sites_differential}.py"),
    *soak("peers", 15, "BORDERS_SEED=$SEED CACHING_SEED=$SEED STREAM_SEED=$SEED",
          "{interop/test_later_servers,interop/test_caching,integration/replication/test_stream_peers}.py", 1, WITH_PEERS),
    *soak("scripts", 30, "SCRIPTS=100000 DIFFERENTIAL_SEED=$SEED", "integration/node/test_scripts.py", 2),
    *soak("crowd", 2, "CROWD_SEED=$SEED CROWD_SEEDS=10 CROWD_SECONDS=5", "integration/node/test_crowd.py"),
    *soak("states", 20, "STATES=all STATES_SEED=$SEED", "integration/node/test_server_states.py"),
    *soak("faults", 20, "FAULT_SECONDS=900 FAULT_SEED=$SEED", "integration/failover/test_faults.py", 4),
    *soak("events", 25, "EVENT_SECONDS=3600 EVENT_SEED=$SEED", "integration/failover/test_events.py", 3, WITH_PEERS),
    *soak("whole", 30, "CLIENT_FAILOVERS=20", "{integration/failover/test_events,interop/test_proxy_clients}.py -k whole-", 3, WITH_PEERS),
    *soak("whole-soak", 40, "WHOLE_SECONDS=2100 EVENT_SEED=$SEED", "integration/failover/test_whole_soak.py", 2),
    *soak("sites-soak", 35, "SITES_MINUTES=30 SITES_SEED=$SEED", "integration/sites/test_sites_soak.py"),
    *soak("sites-outage", 35, "OUTAGE_SECONDS=1800", "interop/test_sites_outage.py"),
    *soak("busy-soak", 35, "SOAK_SECONDS=1800", "integration/failover/test_busy_soak.py"),
    *soak("jobs", 30, "JOBS=100000", "interop/test_jobs_*.py", 2),
    *soak("sentinel-restarts", 15, "RESTART_STEPS=all", "integration/failover/test_sentinel_restarts.py"),
    *soak("mixed-quorum", 20, "MIXED_FAILOVERS=30", "interop/test_mixed_quorum.py"),
    # The number of failovers also seeds their order.
    *soak("proxy-failovers", 30, "PROXY_FAILOVERS=$((400+SEED%200))", "integration/proxy/test_proxy_failovers.py"),
    *soak("proxy-upgrades", 10, "PROXY_UPGRADES=100", "integration/proxy/test_proxy_takeover.py -k busy_clients"),
    *soak("replication", 20, "TIME_LIMITS=1 REPLICATION_SECONDS=60 REPLICATION_SEED=$SEED", "interop/test_replication_matrix.py"),
    *soak("failover", 30, "TIME_LIMITS=1 FAILOVER_ROUNDS=100", "integration/failover/test_failover_time.py", 4),
    *soak("mass-failover", 5, "TIME_LIMITS=1 MASS_PRIMARIES=20", "integration/failover/test_mass_failover.py"),
    *soak("sentinel-scale", 10, "TIME_LIMITS=1 SCALE_PRIMARIES=1000", "integration/failover/test_sentinel_scale.py"),
    *soak("planned-failover", 15, "TIME_LIMITS=1 PLANNED_ROUNDS=20", "integration/failover/test_planned_failover.py"),
    *soak("cluster", 25, "TIME_LIMITS=1 CLUSTER_FAILOVERS=20", "{interop/test_cluster_clients,integration/cluster/test_cluster_partitions}.py", 2),
    *soak("slow-link", 15, "TIME_LIMITS=1 LINK_SECONDS=60 LINK_CUT=30", "integration/replication/test_slow_link.py"),

    *variant("io-threads", 30, 'HOLDFAST_IO_THREADS=3 pytest_by_file release -m "not timing" "${SUITE[@]}"', 3, WITH_PEERS),
    *variant("io-threads-timing", 10, 'HOLDFAST_IO_THREADS=3 pytest release -m timing "${SUITE[@]}"', 1, WITH_PEERS),
    *variant("time-limits", 35, 'HOLDFAST_TIME_LIMITS=1 pytest release "${SUITE[@]}"', 8, WITH_PEERS),
    *variant("time-limits-unit", 5, "HOLDFAST_TIME_LIMITS=1 JOBS=1 gtest release unit", 1, "install_for gate; build release unit_tests"),
    *variant("processes-asan", 35, 'HOLDFAST_SLOW=4 pytest asan -n 2 --dist loadfile "${SUITE[@]}"', 8,
             "install_for gate; build asan programs; use_long_cases"),
    *variant("unit-asan", 15, "gtest asan asan", 1, "install_for gate; build asan asan_tests"),
    # The tests that damage files or crash at every step are slow under ThreadSanitizer, and run without it elsewhere.
    *variant("tsan", 10, """
        GTEST_FILTER='-*SurvivesGarbage*:*RandomDamage*:*TornTail*:*FileChecks*:*AppendOnlyCrash.A*' gtest tsan tsan
        export HOLDFAST_SLOW=6
        HOLDFAST_LONG=1 pytest tsan --no-skips tests/integration/node/test_tls.py::test_plain_and_encrypted_clients_side_by_side \\
          tests/integration/packaging/test_tutorial.py::test_append_only_can_be_switched_on_and_kept \\
          tests/integration/monitoring/test_prometheus.py::test_{a_scrape_works_while_the_node_is_busy,prometheus_scrapes_all_six}
        HOLDFAST_IO_THREADS=3 pytest tsan -n 3 tests/integration/*/test_{connections,last_writes}.py -k 'not sentinel'""",
             1, "install_for gate; build tsan tsan_tests servers"),
    *variant("mutations", 30, '"$PYTHON" tests/simulation/mutations.py', 1, "deploy/install-packages build test; build release simulators"),
    *variant("install-guide", 3, "pytest release --no-skips tests/integration/packaging/test_package_smoke.py", 1, PROGRAMS),
    *variant("simulators-asan", 20, "HOLDFAST_SIM_FIRST_SEED=$SEED HOLDFAST_SIM_SEEDS=200 GTEST_FILTER='-*/Planted.*' gtest asan simulator",
             1, "install_for gate; build asan simulators"),
    simulator("sentinel-simulator-asan", "test_simulation", 1000, "asan-optimized", "variants", 30),
    *variant("kubernetes", 35, "kubernetes release tests/kubernetes", 7, WITH_PEERS),
    *variant("minimal-debian", 15, """
        rm -rf build/debian
        build release deb
        tests/support/debian_root build/debian build/release/packages/holdfast_*.deb
        HOLDFAST_LONG=1 HOLDFAST_DEBIAN=$PWD/build/debian pytest release tests/integration/packaging/test_package.py""", 1, PROGRAMS),
    *variant("image-from-source", 30, "image release", 1, PROGRAMS),
    *variant("debian12", 20, "tests/systems/debian 12"),
    *variant("debian13", 50, "tests/systems/debian --all 13"),
    *variant("arm64", 45, "tests/systems/arm64"),
    *variant("compilers", 20, "tests/systems/compilers"),
    *variant("headers", 5, '"$PYTHON" tests/tidy/check.py headers'),
]
