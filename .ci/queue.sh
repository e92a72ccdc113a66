# shellcheck shell=bash
# shellcheck disable=SC2154 # .ci/run sets $work
# Runs the steps of .ci/run side by side, and says how each one fared.

declare -A running=() # the step of each process group
results=()            # a line for each step that has ended
failed=()

# In a subshell.  Never call this from a condition: that would switch `set -e` off in the step.
# The subshell keeps the run's lock (descriptor 9) while the step lasts; a daemon of the step must not.
run_step() { # STEP
    local TIMEFORMAT='%0U %0S %0R'
    set +e
    { time {
        (
            set -e
            "step_${1//-/_}"
        ) >"$work/logs/$1" 2>&1 9>&-
    }; } 2>"$work/logs/$1.time"
}

start_step() { # STEP
    echo "== $1 begins ($SECONDS s)"
    set -m # a process group of its own, to be ended with
    run_step "$1" </dev/null &
    running[$!]=$1
    set +m
}

find_ended() {
    local pid
    for pid in "${!running[@]}"; do
        kill -0 "$pid" 2>/dev/null || { echo "$pid" && return 0; }
    done
    return 1
}

# Their processes get a minute to stop their nodes and unmount their machines.
end_groups() { # ID...
    local tries=0 IFS=,
    kill -TERM -- "${@/#/-}" 2>/dev/null || return 0
    while pgrep --pgroup "$*" --runstates D,R,S >/dev/null && ((++tries < 300)); do
        sleep 0.2
    done
    kill -KILL -- "${@/#/-}" 2>/dev/null || true
}

# Waits for whichever step ends first, and prints what it said.
await_step() {
    local pid step user system elapsed result=passed
    # wait -n would miss one that a signal ended while the shell was busy.
    until pid=$(find_ended); do
        sleep 0.2
    done
    wait "$pid" || result=FAILED
    step=${running[$pid]}
    unset "running[$pid]"
    [[ $result == passed ]] || failed+=("$step")
    end_groups "$pid" # what it has left running
    read -r user system elapsed <"$work/logs/$step.time" || elapsed=0 # it was killed
    results+=("$(printf '%-13s %-7s %7d s %7d s' "$step" "$result" $((user + system)) "$elapsed")")
    printf '\n== %s %s (%d s)\n' "$step" "$result" "$SECONDS"
    cat "$work/logs/$step"
    echo
}

run_steps() { # AT_ONCE STEP...
    local step
    for step in "${@:2}"; do
        ((${#running[@]} < $1)) || await_step
        start_step "$step"
    done
    while ((${#running[@]} > 0)); do
        await_step
    done
}

has_failed() {
    ((${#failed[@]} > 0))
}

# What pytest found wrong.  It comes last too, since a viewer may show only the end of a long log.
print_failed_assertions() {
    local step
    for step in "${failed[@]}"; do
        sed -n '/^not ok \|^# E  /p' "$work/logs/$step"
    done | cut -c1-300 | sed -n 1,20p
}

print_results() {
    printf '%-21s %9s %9s\n' '' processor elapsed
    printf '%s\n' "${results[@]}"
    if has_failed; then
        print_failed_assertions
        echo "FAILED after $SECONDS s: ${failed[*]}. The builds and their logs are in $work."
    else
        echo "These steps passed in $SECONDS s."
    fi
}

# Of a run that is interrupted.
end_steps() {
    local pid
    # First, since printing ends the script if Ctrl-C has also ended the reader of its output.
    end_groups "${!running[@]}"
    for pid in "${!running[@]}"; do
        printf '\n== %s was interrupted\n' "${running[$pid]}"
        tail -n 40 "$work/logs/${running[$pid]}"
    done
}

trap end_steps EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
