# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the variables are shared with .ci/run
# What each tier contains, and what each section runs. Sourced by .ci/run.

# A section has the name of the make target that it runs, with a suffix if it is a variant. Only "generated" has no target.
fault_variants=(fault-injection{,-policies,-qdevice,-isolation,-partial,-obstacles,-reboots,-patch-day,-miswired,-lifecycle})
simulations=("${fault_variants[@]}" fault-injection-mixed combinations)
comparisons=(scenarios formats cli-recordings upstream)

# The sections that only compute, and whose results depend on no clock. The gate runs them in the background.
computing=(lint "${comparisons[@]}" "${simulations[@]}")

# The sections of each tier, in the order that fails soonest. A release needs both nightly and full, so full has a
# section of nightly only if it runs more cases of it.
gate=(generated build e2e test long-test etcd-test "${computing[@]}" demo)
nightly=(race etcd-debian deb model "${simulations[@]}" systematic protection mutation fuzz e2e package-test web-test etcd-e2e storage-test)
full=(
    generated build test long-test etcd-test race deb lint "${comparisons[@]}" systematic demo
    vm vm-health vm-migration browser prometheus e2e package-test web-test etcd-e2e package-test-trixie storage-test-trixie etcd-demo
)
sweep=("${simulations[@]}")

# current_name NAME translates the former name of a section, and prints any other name unchanged.
current_name() {
    case $1 in
    tests | long-tests | etcd-tests) echo "${1%s}" ;;
    web | storage) echo "$1-test" ;;
    package-trixie | storage-trixie) echo "${1%-trixie}-test-trixie" ;;
    storm | storm-*) echo "fault-injection${1#storm}" ;;
    cli) echo cli-recordings ;;
    cluster) echo etcd-demo ;;
    damage) echo mutation ;;
    *) echo "$1" ;;
    esac
}

# run_section NAME runs one section of the current tier.
run_section() {
    case $1 in
    generated) generated ;;
    build | lint | scenarios | formats | cli-recordings | etcd-demo) make "$1" ;;
    test | long-test | etcd-test | race | etcd-debian | model | mutation) tests "$1" ;;
    vm | vm-health | vm-migration | browser | prometheus | storage-test) tests "$1" ;;
    deb) make deb ${FULL:+lintian} ARCHES="amd64${FULL:+ arm64}" ;;
    upstream) upstream ;;
    demo) demo ;;
    fuzz) make fuzz FUZZTIME=6s ;;
    fault-injection-mixed) inject_faults_beside_perl ;;
    fault-injection*) inject_faults "$1" native ;;
    combinations) make combinations SAMPLE="$(by_tier 250 3000 0)" SEED="$seed" STORMFLAGS="--keep $logs" ;;
    systematic) systematic ;;
    protection) make protection STATES=1000 SEED="$seed" ;;
    e2e)
        if [ "$tier" = gate ]; then
            tests e2e TestPowerCut
        else
            sampled e2e TestPowerCut TestNetworkCut TestDeviceFences
        fi
        ;;
    package-test)
        sampled package-test TestRollingChangeAndBack TestInventedRelease TestSimulatorPackage TestSimulatorByMakeInstall TestWebPackage \
            TestAptInstallsTheObserverFromARelease TestReleaseRefusesAKeyThatAptRejects
        ;;
    package-test-trixie) # the Debian of Proxmox VE 9
        SUITE=trixie tests package-test TestRollingChangeAndBack TestWebPackage TestAptInstallsTheObserverFromARelease
        ;;
    web-test) sampled web-test TestAPIPermissions TestPanelsRecoverAWaitingGuest ;;
    etcd-e2e) sampled etcd-e2e TestNetworkCut TestServiceLinkFails ;;
    storage-test-trixie) SUITE=trixie tests storage-test ;;
    *)
        echo "there is no section $1"
        return 1
        ;;
    esac
}

# by_tier GATE NIGHTLY LARGEST prints the value for the current tier.
by_tier() {
    case $tier in
    gate) echo "$1" ;;
    nightly) echo "$2" ;;
    full | sweep) echo "$3" ;;
    esac
}

# inject_faults VARIANT MODE runs the fault injection. The shortest scenario for each failure is saved with the logs.
inject_faults() {
    local hours options=
    # The simulated hours of each mode in the gate, the nightly tier and a sweep.
    case $1 in
    fault-injection) hours=$(by_tier 8 134 800) ;;
    *-policies) hours=$(by_tier 2 50 334) options=--policies ;;
    *-qdevice) hours=$(by_tier 2 50 200) options=--qdevice ;;
    *-isolation) hours=$(by_tier 2 34 110) options=--isolation ;;
    *-partial) hours=$(by_tier 2 34 100) options=--partial ;;
    *-obstacles) hours=$(by_tier 2 34 300) options=--obstacles ;;
    *-lifecycle) hours=$(by_tier 2 34 167) options=--lifecycle ;;
    *-reboots) hours=$(by_tier 2 34 100) options="--reboots --policies" ;;
    *-patch-day) hours=$(by_tier 1 17 34) options=--patch-day ;;
    *-miswired) hours=$(by_tier 1 17 34) options=--miswired ;;
    esac
    make fault-injection HOURS="$hours" SEED="$seed" MODE="$2" STORMFLAGS="$options --keep $logs"
}

# Clusters with Perl daemons can fail for a known issue of the Perl stack. They have a section of their own, so that
# such a failure does not hide one of the other sections, where every failure is new.
inject_faults_beside_perl() {
    local variant mode failed=()
    for variant in "${fault_variants[@]}"; do
        for mode in mixed masters; do
            inject_faults "$variant" $mode || failed+=("$variant/$mode")
        done
    done
    [ ${#failed[@]} = 0 ] || { echo "failed: ${failed[*]}"; return 1; }
}

# The nightly tier plays the tenth of the trials that its seed selects.
systematic() {
    local shard=1/1
    [ "$tier" != nightly ] || shard=$((seed % 10 + 1))/10
    make systematic SHARD=$shard SEED="$seed" STORMFLAGS="--keep $logs"
}

# sampled TARGET TEST... runs all tests of a target in the full tier, and otherwise only these.
sampled() {
    if [ -z "$FULL" ]; then tests "$@"; else tests "$1"; fi
}

# Proxmox's own test data may not be copied into this repository, so this section is optional.
# A CI machine can keep the data beside the checkout. Without it, make says so and succeeds.
upstream() {
    export PVEHA_SHARED=${PVEHA_SHARED:-../shared}
    if [ -d "$PVEHA_SHARED/golden/upstream" ]; then tests upstream; else make upstream; fi
}

clean_tree() {
    local found
    found=$(git status --porcelain && git ls-files --cached --ignored --exclude-standard)
    if [ -n "$found" ]; then
        echo "changed, not committed, or committed though ignored:"
        echo "$found"
        return 1
    fi
}

generated() {
    local found
    found=$(git ls-files -z '*.go' | xargs -0 gofmt -l)
    if [ -n "$found" ]; then
        echo "not formatted:"
        echo "$found"
        return 1
    fi
    go generate ./...
    go mod tidy -diff
    go mod tidy -C etcd -diff
    clean_tree
}

# tests TARGET [TEST...] runs the tests of a target of make, or only those that are named.
# Every test by name goes to the log; shown are results, failures and output.
tests() {
    local target=$1 log=$logs/$1${SUITE:+-$SUITE}.verbose flags='-v -count=1' name
    shift
    [ $# = 0 ] || flags+=" -run '^($(IFS='|'; echo "$*"))\$\$'"
    make "$target" TESTFLAGS="$flags" 2>&1 | tee "$log" | grep -vE '^ *(=== |--- PASS)'
    if grep -E '^ *--- SKIP' "$log"; then
        echo "these tests were skipped: a check that does not run is no check"
        return 1
    fi
    for name in "$@"; do
        grep -q "^--- PASS: $name " "$log" || { echo "there is no $name"; return 1; }
    done
    echo "$(grep -c '^--- PASS' "$log") tests passed, none skipped"
}

demo() { # not on a terminal, so that it prints plain text
    timeout 5m make demo </dev/null | cat
}
