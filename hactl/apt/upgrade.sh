#!/bin/sh
# Makes the full upgrade of a node for "ha-manager cluster reboot --upgrade", at most once. The file "packages" beside it has the
# names and new versions that the run has checked. It leaves the files "log" and "result" there.
folder=${0%/*}

# apt calls this with its final list, while it has the lock and before it changes anything.
if [ "$1" = check ]; then
    awk 'NF >= 5 && isList && $5 != "**CONFIGURE**" { new[$1] = $4 } NF == 0 { isList = 1 } END { for (name in new) print name, new[name] }' |
        sort | grep -vxFf "$folder/packages" | sed 's/ -$/ (removed)/; s/^/E: this is not among the updates that were checked: /' | grep . && exit 1
    touch /run/pve-ha-upgraded
    exit
fi

set -o noclobber
exec >"$folder/log" 2>&1
sync "$folder/log" "$folder"

# The node is about to reboot, and needrestart could restart this unit, or watchdog-mux.
export LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1
export APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none
apt-get dist-upgrade --quiet --yes --allow-downgrades -o DPkg::Lock::Timeout=600 -o DPkg::Use-Pty=0 \
    -o DPkg::Options::=--force-confdef -o DPkg::Options::=--force-confold \
    -o "DPkg::Pre-Install-Pkgs::=$0 check" -o "DPkg::Tools::Options::$0::Version=2" </dev/null
echo $? >"$folder/result"
sync "$folder/log" "$folder/result" "$folder"
