# shellcheck shell=bash
# shellcheck disable=SC2154 # the variables are shared with .ci/run
# Records the results of every tier except the gate, so that a run can be made in pieces. Sourced by .ci/run.
#
# The directory of a run is bin/ci/COMMIT/TIER-SEED. It has a file SECTION.log with the output of each section, and
# SECTION.result with "passed" or "FAILED" and the seconds once that section has ended. The file "unfinished" exists
# from the choice of a seed until the command for the whole tier has come to its summary.

# runs_of_commit prints the directory that has the runs of the checked-out commit.
runs_of_commit() {
    echo "$PWD/bin/ci/$(git rev-parse --short=12 HEAD)"
}

# unfinished_seed prints the seed of an unfinished run of the current tier, if there is one.
unfinished_seed() {
    local marker
    for marker in "$(runs_of_commit)/$tier"-*/unfinished; do
        [ -e "$marker" ] || continue
        marker=${marker%/unfinished}
        echo "${marker##*-}"
        return
    done
}

# new_seed prints the seed for a new run. A random one is far above those of the gate, which count up from 1.
# The full tier uses its seed only for the timing of the systematic faults.
new_seed() {
    if [ "$tier" = full ]; then echo 1; else shuf -i 100000000-999999999 -n 1; fi
}

has_result() {
    [ -s "$logs/$1.result" ]
}

# run_and_record SECTION runs a section and records its result. It succeeds even if the section fails.
run_and_record() {
    local name=$1 start=$SECONDS status
    rm -f "$logs/$name.result"
    set +e
    run_sections "$name" 2>&1 | tee "$logs/$name.log"
    status=${PIPESTATUS[0]}
    set -e
    # A section that a signal has ended has no result.
    [ "$status" -le 128 ] || exit "$status"
    echo "$(outcome "$status") $((SECONDS - start))" >"$logs/$name.result"
}

# summary SECTION... prints the recorded results, and fails unless all these sections have passed.
summary() {
    local name result seconds total=0 failed=()
    printf '\n==== results of %s at %s with seed %s\n' "$tier" "$(git rev-parse --short=12 HEAD)" "$seed"
    for name in "$@"; do
        read -r result seconds <"$logs/$name.result"
        printf '%-25s %-6s %6d s\n' "$name" "$result" "$seconds"
        total=$((total + seconds))
        [ "$result" = passed ] || failed+=("$name")
    done
    echo "The logs are in ${logs#"$PWD"/}."
    if [ ${#failed[@]} != 0 ]; then
        echo "${#failed[@]} of $# sections FAILED, in $total s. To repeat them: SEED=$seed .ci/run $tier ${failed[*]}"
        return 1
    fi
    echo "All $# sections passed in $total s."
}
