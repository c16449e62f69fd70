# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the variables are shared with .ci/run
# What each tier contains, and what each section runs. Sourced by .ci/run.

# The sections that only compute, and whose results depend on no clock. The gate runs them in the background.
storms=(storm storm-policies storm-qdevice storm-isolation storm-partial storm-reboots storm-patch-day storm-miswired storm-lifecycle)
computing=(lint scenarios formats cli upstream "${storms[@]}" combinations)

# The sections of each tier, in the order that fails soonest.
gate=(generated build e2e tests long-tests etcd-tests "${computing[@]}" demo)
nightly=(race etcd-debian deb model "${storms[@]}" combinations systematic mutation fuzz e2e package-test web etcd-e2e storage)
full=(
    generated build tests long-tests etcd-tests race etcd-debian deb "${computing[@]}" model systematic mutation fuzz demo
    vm vm-health vm-migration browser prometheus e2e package-test web etcd-e2e package-trixie storage storage-trixie cluster
)

# run_section NAME runs one section of the current tier.
run_section() {
    case $1 in
    generated) generated ;;
    build | lint | scenarios | formats) make "$1" ;;
    tests) tests test ;;
    long-tests) tests long-test ;;
    etcd-tests) tests etcd-test ;;
    race | etcd-debian | model | mutation | vm | vm-health | vm-migration | browser | prometheus) tests "$1" ;;
    deb) make deb ${FULL:+lintian} ARCHES="amd64${FULL:+ arm64}" ;;
    cli) make cli-recordings ;;
    upstream) upstream ;;
    demo) demo ;;
    fuzz) make fuzz FUZZTIME=6s ;;
    # The simulated hours in the gate, the nightly tier and the full tier.
    storm) storm "$(by_tier 24 400 2400)" ;;
    storm-policies) storm "$(by_tier 6 150 1000)" --policies ;;
    storm-qdevice) storm "$(by_tier 6 150 600)" --qdevice ;;
    storm-isolation) storm "$(by_tier 6 100 330)" --isolation ;;
    storm-partial) storm "$(by_tier 6 100 300)" --partial ;;
    storm-lifecycle) storm "$(by_tier 6 100 500)" --lifecycle ;;
    storm-reboots) storm "$(by_tier 6 100 300)" "--reboots --policies" ;;
    storm-patch-day) storm "$(by_tier 3 50 100)" --patch-day ;;
    storm-miswired) storm "$(by_tier 3 50 100)" --miswired ;;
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
    package-trixie) # the Debian of Proxmox VE 9
        SUITE=trixie tests package-test TestRollingChangeAndBack TestWebPackage TestAptInstallsTheObserverFromARelease
        ;;
    web) sampled web-test TestAPIPermissions TestPanelsRecoverAWaitingGuest ;;
    etcd-e2e) sampled etcd-e2e TestNetworkCut TestServiceLinkFails ;;
    storage) tests storage-test ;;
    storage-trixie) SUITE=trixie tests storage-test ;;
    cluster) make etcd-demo ;;
    *)
        echo "there is no section $1"
        return 1
        ;;
    esac
}

# by_tier GATE NIGHTLY FULL prints the value for the current tier.
by_tier() {
    case $tier in
    gate) echo "$1" ;;
    nightly) echo "$2" ;;
    full) echo "$3" ;;
    esac
}

# storm HOURS [OPTION] runs the fault injection. The shortest scenario for each failure is saved with the logs.
storm() {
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
# Without the data, make says so and succeeds.
upstream() {
    if [ -d "$shared/golden/upstream" ]; then tests upstream; else make upstream; fi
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
    local target=$1 log=$logs/$1.verbose flags='-v -count=1' name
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
