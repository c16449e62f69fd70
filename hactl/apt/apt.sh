# Asks apt about the updates of a node, and starts and follows their installation. The first argument names the function.
# The output is for the package sections.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
section() { printf '\n@@ %s\n' "$1" && tr '\r' '\n' | sed 's/^/ /'; }
fail() {
    printf '%s\n' "$1" | section failure
    section end </dev/null
    exit
}

# Without --error-on, a server that does not answer is only a warning. apt does not wait for the lock of the lists.
refresh() {
    tries=20
    until out=$(apt-get update -qq --error-on=any 2>&1); do
        tries=$((tries - 1))
        case $tries:$out in
        [1-9]*:*'E: Could not get lock'*) sleep 3 ;;
        *) fail "$out" ;;
        esac
    done
    updates
}

updates() {
    out=$(apt-get --simulate dist-upgrade 2>&1) || fail "$out"
    printf '%s\n' "$out" | section simulation
    out=$(dpkg-query --show --showformat '${db:Status-Status} ${binary:Package} ${Version}\n' 2>&1) || fail "$out"
    printf '%s\n' "$out" | sed -E "/^(not-installed|config-files) /d; s/:$(dpkg --print-architecture) / /" | section installed
    uname -r | section running-kernel
    { grep -h . /etc/kernel/next-boot-pin /etc/kernel/proxmox-boot-pin; ls /boot | sed -n 's/^vmlinuz-//p' | sort -rV; } 2>/dev/null | section next-kernels
    ls /run/reboot-required /run/pve-ha-upgraded 2>/dev/null | section reboot-required
}

# start FOLDER UNIT SCRIPT reads the packages from its input. The folder is locked while the script runs.
start() {
    [ ! -e "$1/log" ] || return 0
    if ! systemctl is-active --quiet "$2"; then
        mkdir -p "$1" && cat >"$1/packages" && printf '%s' "$3" >"$1/upgrade" && chmod +x "$1/upgrade" || exit
        systemd-run --quiet --collect --unit "$2" --description 'Install the updates of this node' \
            --property KillMode=process --property IgnoreSIGPIPE=no flock --close "$1" "$1/upgrade" || exit
    fi
    for _ in $(seq 150); do
        [ ! -e "$1/log" ] || return 0
        sleep 0.2
    done
    fail "$2 has not begun"
}

# progress FOLDER does not ask systemd, which may be restarting. A script that has released the lock writes nothing more.
progress() {
    [ -e "$1/log" ] || return 0
    flock --nonblock --shared --conflict-exit-code 75 "$1" true
    case $? in
    0) cat "$1/result" 2>/dev/null | section result && section log <"$1/log" ;;
    75) tail -c 1000 "$1/log" | section running ;;
    *) exit 1 ;;
    esac
}

"$@"
section end </dev/null
