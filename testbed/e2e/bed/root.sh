#!/usr/bin/env bash
# root.sh DIR SUITE [PACKAGE,...]: creates the base of every node: DIR/root, a small Debian of
# that suite with systemd and those packages, and DIR/nspawn, the program that boots it as a
# container. A package may be given as NAME/SUITE-backports. Needs mmdebstrap, apt-get and dpkg.
set -euo pipefail
dir=$1 suite=$2
mkdir -p "$dir"
cd "$dir"

# Unpacked and not installed, because the package would replace others.
if [ ! -x nspawn/usr/bin/systemd-nspawn ]; then
    rm -rf nspawn packages
    mkdir packages
    (cd packages && apt-get download -q systemd-container libsystemd-shared)
    for package in packages/*.deb; do
        dpkg-deb -x "$package" nspawn
    done
    rm -r packages
fi

agents=fence-agents-ipmilan,fence-agents-pve
[ "$suite" != bookworm ] || agents=fence-agents # all in one package
packages=systemd,systemd-sysv,dbus,iproute2,perl-base,procps,openssh-server,ipmitool,$agents
# The web interface of Proxmox VE depends on these.
packages+=,libjson-perl,libjson-xs-perl,fonts-font-awesome${3:+,$3}

# These are only downloaded, each set to its folder in /opt, for the tests that install them.
spare=("nut nut-client nut-server" "nginx nginx" "postgresql postgresql")
hooks=()
for set in "${spare[@]}"; do
    folder="\$1/opt/${set%% *}"
    hooks+=("--customize-hook=mkdir -p \"$folder/partial\" && APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq -o Dir::Cache::archives=\"$folder\" install --download-only ${set#* }")
done

if [[ $packages == */$suite-backports* ]]; then
    hooks+=("--setup-hook=echo 'deb http://deb.debian.org/debian $suite-backports main' >>\"\$1/etc/apt/sources.list\"")
fi

if [ ! -d root ] || ! grep -qsxF "$packages ${spare[*]}" root.packages; then
    echo "Making a small Debian in $dir, once. That takes some minutes ..." >&2
    rm -rf root root.part
    mmdebstrap --quiet --variant=minbase --include="$packages" "${hooks[@]}" \
        --dpkgopt='path-exclude=/usr/share/doc/*' \
        --dpkgopt='path-exclude=/usr/share/locale/*' \
        --dpkgopt='path-exclude=/usr/share/man/*' \
        "$suite" root.part
    mv root.part root
    echo "$packages ${spare[*]}" >root.packages
fi
