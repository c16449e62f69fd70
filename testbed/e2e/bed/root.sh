#!/usr/bin/env bash
# root.sh DIR SUITE [PACKAGE,...]: creates the base of every node: DIR/root, a small Debian of
# that suite with systemd and those packages, and DIR/nspawn, the program that boots it as a
# container. Needs mmdebstrap, apt-get and dpkg.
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

agents=fence-agents-ipmilan
[ "$suite" != bookworm ] || agents=fence-agents # all in one package
packages=systemd,systemd-sysv,dbus,iproute2,perl-base,procps,openssh-server,ipmitool,$agents${3:+,$3}

# These are only downloaded, to /opt/nut, for the tests that install them.
spare="nut-client nut-server"
download='mkdir -p "$1/opt/nut/partial" && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq -o Dir::Cache::archives="$1/opt/nut" install --download-only'

if [ ! -d root ] || ! grep -qsxF "$packages $spare" root.packages; then
    rm -rf root root.part
    mmdebstrap --quiet --variant=minbase --include="$packages" --customize-hook="$download $spare" \
        --dpkgopt='path-exclude=/usr/share/doc/*' \
        --dpkgopt='path-exclude=/usr/share/locale/*' \
        --dpkgopt='path-exclude=/usr/share/man/*' \
        "$suite" root.part
    mv root.part root
    echo "$packages $spare" >root.packages
fi
