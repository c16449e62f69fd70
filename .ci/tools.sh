# shellcheck shell=bash
# Installs the programs that the sections need. Sourced by .ci/run.

# tools SECTION... installs what these sections need.
tools() {
    go version
    local name packages=() nodes=(dbus iproute2 mmdebstrap debootstrap)
    for name in "$@"; do
        case $name in
        lint) command -v npm || packages+=(npm) ;; # it fetches Biome
        model) packages+=(gcc libc6-dev spin) ;;
        test | long-test | etcd-test | race)
            packages+=(gcc libc6-dev)                   # the race detector
            packages+=(perl-base libqb-dev)             # the original's side of helpers and of the IPC
            packages+=(dbus iproute2)                   # a bus, and links that go down
            packages+=(openipmi fence-agents)           # fence devices
            packages+=(bash zsh groff-base man-db)      # completion and manual pages
            ;;
        e2e | package-test | package-test-trixie | etcd-e2e | etcd-demo)
            packages+=("${nodes[@]}" openipmi fence-agents) # nodes with systemd, and their BMCs
            [ -z "$FULL" ] || packages+=(sbd snmp snmpd)    # fencing through storage, and by a power switch
            [ -z "$FULL" ] || packages+=(nftables strace)   # one-way cuts; what the observer opens
            ! among "$name" package-test package-test-trixie || packages+=(apt-utils gpg gpg-agent) # the apt repository
            ;;
        web-test)
            packages+=("${nodes[@]}" chromium)
            packages+=(openipmi)              # the BMCs of the nodes
            command -v npm || packages+=(npm) # it fetches ExtJS
            ;;
        storage-test | storage-test-trixie) packages+=("${nodes[@]}" binutils e2fsprogs qemu-system-x86) ;; # the servers are in the root of the nodes
        deb) [ -z "$FULL" ] || packages+=(lintian) ;;
        vm | vm-health | vm-migration) packages+=(qemu-system-x86 qemu-utils xz-utils e2fsprogs iproute2) ;;
        browser)
            packages+=(chromium)
            command -v npm || packages+=(npm) # it fetches axe-core
            ;;
        esac
    done
    # The nodes, the kernel of the virtual machines and etcd-server are fetched as well.
    if [ ${#packages[@]} != 0 ] || among etcd-debian "$@" || among prometheus "$@"; then
        apt-get update -q
    fi
    [ ${#packages[@]} = 0 ] || apt-get install -qy --no-install-recommends "${packages[@]}"
    ! among prometheus "$@" || monitoring_tools
    for name in test long-test race e2e package-test package-test-trixie web-test storage-test storage-test-trixie; do
        if among $name "$@" && [ ! -c /dev/fuse ]; then
            echo "there is no /dev/fuse: the emulated cluster file system cannot be mounted"
            return 1
        fi
    done
}

# Debian starts a server when it is installed. The tests start their own, so one that is new here is
# switched off again.
monitoring_tools() {
    local name
    apt-get install -qy --no-install-recommends python3-prometheus-client
    for name in prometheus prometheus-node-exporter; do
        command -v $name && continue
        apt-get install -qy --no-install-recommends $name
        service $name stop || true # in a container it was not started
        update-rc.d $name disable
    done
}
