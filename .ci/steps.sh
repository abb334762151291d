# Runs and reports the steps of .ci/run. Logs and times are kept in $scratch/steps.

# "step NAME COMMAND..." runs a command to its end, then prints its output and its time. A failure does not
# end the run, so that one run shows all of them. Several steps can run at once.
step() {
    local name=$1 record TIMEFORMAT='%0R %0U %0S' status wall user system
    shift
    record=$(mktemp -d "$scratch/steps/$(printf %05d $SECONDS).XXXXXX")
    echo "$name" >"$record/name"
    echo "=== begins at $SECONDS s: $name"
    set +e # unlike "||", this lets the subshell stop at its first error
    # In a subshell, the CPU time excludes other steps that end meanwhile.
    (time { (set -e && "$@") >"$record/log" 2>&1; }) 2>"$record/time"
    status=$?
    set -e
    read -r wall user system <"$record/time"
    printf '%6d %6d  %s%s\n' "$wall" $((user + system)) "$name" "$([ $status = 0 ] || echo '  FAILED')" >"$record/result"
    [ $status = 0 ] || touch "$record/failed"
    flock "$scratch/steps" cat <(printf '\n=== %s: %d s\n' "$name" "$wall" && report "$record")
}

# A verbose log has megabytes, so one without failures is reduced to its longest tests and what was skipped.
report() {
    if [ -e "$1/failed" ] || ! grep -q '^=== RUN' "$1/log"; then
        cat "$1/log"
        return
    fi
    sed -n 's/^--- PASS: \(.*\) (\(.*\)s)$/\2 s  \1/p' "$1/log" | sort -rn | sed -n 1,20p
    grep -E '^(ok|\*\*\*|--- SKIP|to repeat)' "$1/log" || true
}

# Prints the part of a log that explains its failure, without the logs of peers and nginx.
excerpt() {
    if grep -q '^=== RUN' "$1"; then
        awk 'NR == FNR { if ($1 == "---" && $2 == "FAIL:") failed[$3]; next }
            $1 == "===" { test = $3; next }
            $1 == "---" { if ($2 == "FAIL:") print; next }
            test in failed && !/ level=| \+0000\] | \[(warn|error)\] [0-9]+#/ && lines[test]++ < 60' "$1" "$1"
        grep -E -A 15 '^panic:' "$1" || true
    else
        grep -E -A 15 '^ *--- FAIL|^panic:|^# |^WARNING: DATA RACE' "$1" || tail -n 40 "$1"
    fi | grep -Ev '^(ok|\?) ' | cut -c 1-400 | sed -n 1,300p
    grep -E '^(FAIL.|to repeat)' "$1" || true
}

any_failed() { compgen -G "$scratch/steps/*/failed" >/dev/null; }

print_times() {
    printf '\n=== seconds; some steps overlap, and CPU time excludes containers\n  wall    CPU\n'
    cat "$scratch"/steps/*/result 2>/dev/null || true # there is none until the first step ends
    printf '%6d %6s  all\n' $SECONDS ''
}

# Prints the times so far, and the steps that have not ended with the last lines of their logs.
print_progress() {
    local record
    print_times
    for record in "$scratch"/steps/*/; do
        if [ ! -e "$record/result" ]; then
            printf '=== not ended: %s. Its last output, at %(%T)T (now %(%T)T):\n' "$(<"$record/name")" "$(stat -c %Y "$record/log")" -1
            tail -n 5 "$record/log" | cut -c 1-200
        fi
    done
}

# "report_delays FIRST INTERVAL" prints the progress after FIRST seconds of the run, and then at each INTERVAL, until
# the logs are removed. So the output of a run that is killed shows whether it was slow or a step hung.
report_delays() {
    local due=$1 interval=$2
    while [ -d "$scratch/steps" ] && kill -0 $$ 2>/dev/null; do
        if ((SECONDS >= due)); then
            flock "$scratch/steps" cat <(print_progress)
            due=$((due + interval))
        fi
        sleep 2
    done
}

# Ends the run with the failures and the times.
finish() {
    local record
    wait
    for record in "$scratch"/steps/*/; do
        if [ -e "$record/failed" ]; then
            printf '\n=== FAILED: %s\n' "$(<"$record/name")"
            excerpt "$record/log" || true
        fi
    done
    print_times
    if any_failed; then exit 1; fi
    exit 0
}
