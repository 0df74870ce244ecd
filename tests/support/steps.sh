# shellcheck shell=bash
# Runs the steps of tests/run, keeps their logs, and counts the tests that passed and failed.

readonly PYTHON=/usr/bin/python3 LOGS=build/logs
passed=0 failed=0 skipped=0 failures=()
mkdir -p "$LOGS"

# step <name> <command...>
# Runs the command with its output in $LOGS/<name>.log. It counts as one test, unless it writes a JUnit report to $REPORT.
step() {
  local name=$1 begin=$SECONDS status=0 p=0 f=0 s=0
  local -x REPORT=$PWD/$LOGS/$name.xml
  shift
  rm -f "$REPORT"
  printf '== %-28s' "$name"
  "$@" >"$LOGS/$name.log" 2>&1 </dev/null || status=$?
  if [[ -e $REPORT ]]; then
    read -r p f s < <("$PYTHON" tests/support/junit_counts.py "$REPORT") || f=1
  elif ((status == 0)); then
    p=1
  fi
  if ((status != 0 && f == 0)); then f=1; fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  printf '%5d s  %d ok, %d not ok, %d skipped\n' $((SECONDS - begin)) "$p" "$f" "$s"
  ((f > 0)) || return 0

  failures+=("$name")
  echo "-- $name failed; this is the end of $LOGS/$name.log:"
  tail -n 60 "$LOGS/$name.log"
  grep -E '^Timeout \(|^  File ".*/tests/' "$LOGS/$name.log" | tail -n 30 # This shows where a test hung.
  [[ ! -e $REPORT ]] || "$PYTHON" tests/support/junit_failures.py "$REPORT"
  return 1
}

# skip <name> <reason>
skip() {
  echo "== $1 is skipped: $2"
  skipped=$((skipped + 1))
}

# Prints the totals as the last line, and exits with 0 only if nothing failed.
finish() {
  printf '\n%d s in all\n' "$SECONDS"
  ((failed == 0)) || echo "failed: ${failures[*]}"
  printf '%d passed, %d failed' "$passed" "$failed"
  ((skipped == 0)) || printf ', %d skipped' "$skipped"
  printf '\n'
  exit $((failed > 0))
}
