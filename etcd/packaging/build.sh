#!/usr/bin/env bash
# build.sh ARCH...: makes dist/pve-ha-go-etcd_VERSION_ARCH.deb for each architecture, as
# packaging/build.sh makes the others, and with the same variables.
set -euo pipefail
cd "$(dirname "$0")/../.."
. packaging/common.sh

# licenses prints the licenses and notices of the modules that the programs link.
licenses() {
    local format='{{with .Module}}{{if .Version}}{{if not .Replace}}{{.Path}} {{.Dir}}{{end}}{{end}}{{end}}'
    {
        "${GO:-go}" list -C etcd -deps -f "$format" ./cmd/pve-ha-etcd
        "${GO:-go}" list -deps -f "$format" ./hactl/cmd/pve-ha-exposition ./watchdogmux/cmd/watchdog-mux
    } | sort -u -k1,1 | while read -r module dir; do
        printf '\n==== %s\n\n' "$module"
        cat "$dir"/LICENSE*
        [ ! -e "$dir/NOTICE" ] || cat "$dir/NOTICE"
    done
}

# stage ARCH creates all files that are not in the repository.
stage() {
    rm -rf "$STAGE"
    mkdir -p "$STAGE"/{libexec,man}
    local go=(env GOOS=linux GOARCH="$1" "${GO:-go}")
    local flags=(-buildvcs=false -trimpath -ldflags "-s -w -buildid= -X pveha/internal/version.Number=$VERSION" -o "$STAGE/libexec/")
    "${go[@]}" build -C etcd "${flags[@]}" ./cmd/pve-ha-etcd
    "${go[@]}" build "${flags[@]}" ./hactl/cmd/pve-ha-exposition ./watchdogmux/cmd/watchdog-mux
    "${GO:-go}" run -trimpath ./hactl/cmd/ha-manager-docs "$STAGE/man"
    cp packaging/man/watchdog-mux.8 "$STAGE/man/"
    sed -i 's|doc/pve\\-ha\\-go/|doc/pve\\-ha\\-go\\-etcd/|; s|^\.BR pve\\-ha\\-switch (8)|.BR pve\\-ha\\-etcd (8)|' "$STAGE"/man/*.[18]
    sed -i -e '/^It has to be run by root/r etcd/packaging/man/ha-manager.part' -e '/^If the installed pve/,/^unless it has/d' "$STAGE/man/ha-manager.1"
    cp etcd/packaging/man/*.8 "$STAGE/man/"
    { cat etcd/packaging/copyright LICENSE; licenses; } >"$STAGE/copyright"
    sed 's/^pve-ha-go (/pve-ha-go-etcd (/' packaging/changelog >"$STAGE/changelog"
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
