# shellcheck shell=bash
# The commands that tests/run, CI, the release gate and the search share. Source this file in the root of the checkout.

[[ -z ${JOBS:-} ]] || export CMAKE_BUILD_PARALLEL_LEVEL=$JOBS
export LC_ALL=C.UTF-8 PYTHONPYCACHEPREFIX=$PWD/build/pycache PATH=$PWD/build/reference-redis:$PATH
unset PYTHONDONTWRITEBYTECODE

readonly PYTHON=/usr/bin/python3 LOGS=$PWD/build/logs
# These are all tests with real processes, except those of the packages and the image, which have steps of their own.
# shellcheck disable=SC2034
readonly SUITE=(tests/integration tests/interop --ignore=tests/integration/packaging/test_{package,package_proxy,package_smoke,upgrading,image}.py)
mkdir -p "$LOGS"

# usage <script>: prints the comment at its top.
usage() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$1"; }

# install_for <section of packages.txt>...: installs those packages, and everything that CI needs.
install_for() {
  deploy/install-packages --node build test lint ci "$@"
  tests/support/reference_redis
  local installed=tests/interop/node_modules/.holdfast-lock
  if ! cmp -s tests/interop/package-lock.json "$installed"; then
    (cd tests/interop && npm ci --no-audit --no-fund --loglevel=error --fetch-retries=5)
    cp tests/interop/package-lock.json "$installed"
  fi
}

# build <preset> <target>...
build() { deploy/demo.d/build "$@"; }

# build_guided <target>...: builds more targets in the directory of deploy/package/guided, which has no preset.
build_guided() { cmake --build build/guided -j "${JOBS:-$(nproc)}" --target "$@"; }

# use_previous_release [--optimized]: gives the tests that release's programs, which are built unless the caller has named them.
use_previous_release() {
  [[ -n ${HOLDFAST_PREVIOUS_BIN:-} ]] || HOLDFAST_PREVIOUS_BIN=$(tests/support/build_release "$@" "$(<tests/support/previous_release)")
  export HOLDFAST_PREVIOUS_BIN
}

# Adds the cases that are marked `long`.
use_long_cases() {
  use_previous_release --optimized # tests/bench/costs needs that build anyway.
  export HOLDFAST_LONG=1
}

# gtest <build> <labels>: runs the test binaries that have one of these labels, such as 'unit|simulator', in tests/CMakeLists.txt.
# Some of them mostly wait, so one more runs than there are cores.
gtest() {
  ctest --test-dir "build/$1" -L "^($2)\$" -j "${JOBS:-$(($(nproc) + 1))}" --no-tests=error --output-on-failure \
    --output-junit "$LOGS/${STEP:-unit}.xml"
}

# pytest <build> <argument>...: runs tests with real processes. A test that hangs shows where after 10 minutes.
# If PYTEST_LIMIT is set, the run is interrupted after that time.
pytest() {
  local limit=()
  [[ -z ${PYTEST_LIMIT:-} ]] || limit=(timeout --foreground --signal INT --kill-after 60 "$PYTEST_LIMIT")
  HOLDFAST_BIN=$PWD/build/$1/bin "${limit[@]}" "$PYTHON" -m pytest -c tests/pytest.ini --rootdir tests \
    --junitxml "$LOGS/${STEP:-integration}.xml" -o faulthandler_timeout=600 "${@:2}"
}

# The tests mostly wait, so there are more workers than cores. A file stays on one worker, because its tests share fixtures.
pytest_by_file() { pytest "$1" -n "${WORKERS:-8}" --dist loadfile "${@:2}"; }

# kubernetes <build> <pytest argument>...: exits with 77 if this machine cannot run a cluster.
kubernetes() {
  HOLDFAST_CI='' tests/kubernetes/bed --check || exit 77
  use_long_cases
  HOLDFAST_BIN=$PWD/build/$1/bin HOLDFAST_TIME_LIMITS=1 tests/kubernetes/bed "$PYTHON" -m pytest -n 2 \
    --junitxml "$LOGS/$STEP.xml" "${@:2}"
}

# image <build>: builds the container image from a local copy of Debian, and tests it.
image() {
  rm -rf build/image-base
  tests/support/image_base build/image-base
  HOLDFAST_LONG=1 HOLDFAST_IMAGE_BASE=$PWD/build/image-base pytest "$1" --no-skips tests/integration/packaging/test_image.py
}
