# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the variables are shared with .ci/run
# What each tier contains, and what each section runs. Sourced by .ci/run.

# A section has the name of the make target that it runs, with a suffix if it is a variant. Only "generated" has no target.
simulations=(fault-injection{,-policies,-qdevice,-isolation,-partial,-reboots,-patch-day,-miswired,-lifecycle} combinations)
comparisons=(scenarios formats cli-recordings upstream)

# The sections that only compute, and whose results depend on no clock. The gate runs them in the background.
computing=(lint "${comparisons[@]}" "${simulations[@]}")

# The sections of each tier, in the order that fails soonest. A release needs both nightly and full, so full has a
# section of nightly only if it runs more cases of it.
gate=(generated build e2e test long-test etcd-test "${computing[@]}" demo)
nightly=(race etcd-debian deb model "${simulations[@]}" systematic mutation fuzz e2e package-test web-test etcd-e2e storage-test)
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
    # The simulated hours in the gate, the nightly tier and a sweep.
    fault-injection) inject_faults "$(by_tier 24 400 2400)" ;;
    fault-injection-policies) inject_faults "$(by_tier 6 150 1000)" --policies ;;
    fault-injection-qdevice) inject_faults "$(by_tier 6 150 600)" --qdevice ;;
    fault-injection-isolation) inject_faults "$(by_tier 6 100 330)" --isolation ;;
    fault-injection-partial) inject_faults "$(by_tier 6 100 300)" --partial ;;
    fault-injection-lifecycle) inject_faults "$(by_tier 6 100 500)" --lifecycle ;;
    fault-injection-reboots) inject_faults "$(by_tier 6 100 300)" "--reboots --policies" ;;
    fault-injection-patch-day) inject_faults "$(by_tier 3 50 100)" --patch-day ;;
    fault-injection-miswired) inject_faults "$(by_tier 3 50 100)" --miswired ;;
    combinations) make combinations SAMPLE="$(by_tier 150 2000 4000)" SEED="$seed" STORMFLAGS="--keep $logs" ;;
    systematic) systematic ;;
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

# inject_faults HOURS [OPTION] runs the fault injection. The shortest scenario for each failure is saved with the logs.
inject_faults() {
    make fault-injection HOURS="$1" SEED="$seed" STORMFLAGS="${2-} --keep $logs"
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
