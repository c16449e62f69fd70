#!/usr/bin/env bash
# build.sh ARCH...: makes dist/pve-ha-go-etcd_VERSION_ARCH.deb for each architecture, as
# packaging/build.sh makes the others, and with the same variables.
set -euo pipefail
cd "$(dirname "$0")/../.."
. packaging/common.sh

# stage ARCH creates all files that are not in the repository.
stage() {
    rm -rf "$STAGE"
    mkdir -p "$STAGE"/{libexec,man}
    local go=(env GOOS=linux GOARCH="$1" "${GO:-go}")
    local flags=(-tags= -buildvcs=false -trimpath -ldflags "-s -w -buildid= -X pveha/internal/version.Number=$VERSION" -o "$STAGE/libexec/")
    "${go[@]}" build -C etcd "${flags[@]}" ./cmd/pve-ha-etcd
    "${go[@]}" build "${flags[@]}" ./hactl/cmd/pve-ha-exposition ./watchdogmux/cmd/watchdog-mux
    "${GO:-go}" run -trimpath ./hactl/cmd/ha-manager-docs "$STAGE/man" etcd
    cp packaging/man/watchdog-mux.8 "$STAGE/man/"
    sed -i 's|doc/pve\\-ha\\-go/|doc/pve\\-ha\\-go\\-etcd/|; s|^\.BR pve\\-ha\\-switch (8)|.BR pve\\-ha\\-etcd (8)|' "$STAGE"/man/*.[18]
    sed -i -e '/^It has to be run by root/r etcd/packaging/man/ha-manager.part' -e '/^If the installed pve/,/^unless it has/d' -e '/^The terms that/d' "$STAGE/man/ha-manager.1"
    cp etcd/packaging/man/*.8 "$STAGE/man/"
    { modules etcd ./cmd/pve-ha-etcd && modules . ./hactl/cmd/pve-ha-exposition ./watchdogmux/cmd/watchdog-mux; } | copyright >"$STAGE/copyright"
    changelog pve-ha-go-etcd >"$STAGE/changelog"
    compress "$STAGE"/man/*.[18] "$STAGE/changelog"
}

mkdir -p "$OUT"
for ARCH in "$@"; do
    export ARCH
    stage "$ARCH"
    deb=$OUT/pve-ha-go-etcd_${VERSION}_$ARCH.deb
    "$NFPM" package --config etcd/packaging/nfpm.yaml --packager deb --target "$deb" >&2
    echo "$deb"
done
