# shellcheck shell=bash
# The commands that build and run tests, for the steps of tests/run and long_tier.sh.

readonly PYTHON=/usr/bin/python3 PREVIOUS_RELEASE=517ba414
# These are all tests with real processes, except those of the packages and the image, which have steps of their own.
# shellcheck disable=SC2034
readonly SUITE=(tests/integration tests/interop --ignore=tests/integration/test_{package,package_proxy,package_smoke,upgrading,image}.py)

# build <preset> <target>...
build() { cmake --preset "$1" && cmake --build --preset "$1" -j "$JOBS" --target "${@:2}"; }

# Builds the previous release from this repository's history and exports HOLDFAST_PREVIOUS_BIN, unless that is already set.
# The programs are cached beside the other peers under the commit's name, so an earlier release is never mistaken for this one.
# The tests need only their behaviour, so they are not optimized, which shortens the build.
build_previous() {
  [[ -z ${HOLDFAST_PREVIOUS_BIN:-} ]] || return 0
  local cached=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-peers/holdfast-$PREVIOUS_RELEASE source=build/previous-$PREVIOUS_RELEASE
  if [[ ! -e $cached/whole ]]; then
    git archive --prefix="$source/" "$PREVIOUS_RELEASE" | tar -x || return
    (cd "$source" && cmake --preset release '-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O0 -w' &&
      cmake --build --preset release -j "$JOBS" --target holdfast-node holdfast-sentinel) || return
    install -D -t "$cached/bin" "$source"/build/release/bin/holdfast-{node,sentinel} || return
    touch "$cached/whole"
  fi
  export HOLDFAST_PREVIOUS_BIN=$cached/bin
}

# build_ahead <preset> <target>: starts a later stage's build, which uses only the CPU time that the running tests leave idle.
# That stage completes the build and reports its errors.
build_ahead() {
  cmake --preset "$1" &>/dev/null || return 0
  chrt --idle 0 ninja -C "build/$1" -j "$JOBS" "$2" &>/dev/null &
  builder=$!
  trap stop_building_ahead EXIT
}

builder=''
stop_building_ahead() {
  if jobs -pr | grep -qxF "${builder:-none}"; then kill "$builder" && wait "$builder"; fi
  builder=''
}

# launch <preset> <command>...
# GCC 12's ThreadSanitizer fails to start under the address randomization of newer kernels.
launch() {
  if [[ $1 == tsan ]] && setarch -R true 2>/dev/null; then setarch -R "${@:2}"; else "${@:2}"; fi
}

# gtest <preset> [--skip PATTERNS] <test set>...: runs the test binaries that tests/CMakeLists.txt lists under those names.
gtest() { launch "$1" "$PYTHON" tests/support/unit_tests.py --junit "$REPORT" "build/$1" "${@:2}"; }

# pytest <preset> <argument>...: runs tests with real processes. Outside the long tier, which has its own limit, a test that hangs
# shows where after 10 minutes, and the run ends after 40.
pytest() {
  local limit=(timeout --foreground --signal INT --kill-after 60 2400) hang=600
  [[ -z ${HOLDFAST_LONG:-} ]] || limit=() hang=0
  HOLDFAST_BIN=$PWD/build/$1/bin launch "$1" "${limit[@]}" \
    "$PYTHON" -m pytest -c tests/pytest.ini --rootdir tests --junitxml "$REPORT" -o "faulthandler_timeout=$hang" "${@:2}"
}

# The tests mostly wait, so there are more workers than cores. A file stays on one worker, because its tests share fixtures.
pytest_by_file() { pytest release -n "${WORKERS:-8}" --dist loadfile "$@"; }

npm_packages() {
  local installed=tests/interop/node_modules/.holdfast-lock
  cmp -s tests/interop/package-lock.json "$installed" && return
  (cd tests/interop && npm ci --no-audit --no-fund --loglevel=error --fetch-retries=5) &&
    cp tests/interop/package-lock.json "$installed"
}
