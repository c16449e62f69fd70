#!/usr/bin/env bash
# build.sh ARCH...: makes dist/pve-ha-go_VERSION_ARCH.deb, and likewise
# pve-ha-go-observer and pve-ha-go-simulator, for each architecture, and
# dist/pve-ha-go-web_VERSION_all.deb. The same commit gives the same bytes wherever they
# are built. Runs from the root of the repository, and
# needs Go, git, gzip and nfpm ($NFPM). $MAINTAINER is the contact for the packages, as
# in 'Jane Doe <jane@example.org>'.
set -euo pipefail
cd "$(dirname "$0")/.."
. packaging/common.sh

# stage ARCH creates all files that are not in the repository.
stage() {
    rm -rf "$STAGE"
    mkdir -p "$STAGE"/{bin,sbin,libexec,observer,docs,man1,man8}
    local ldflags="-s -w -buildid= -X pveha/internal/version.Number=$VERSION"
    local build=(env GOOS=linux GOARCH="$1" "${GO:-go}" build -tags= -buildvcs=false -trimpath -ldflags "$ldflags")
    "${build[@]}" -o "$STAGE/libexec/" ./crm/cmd/pve-ha-crm ./lrm/cmd/pve-ha-lrm ./hactl/cmd/{ha-manager,pve-ha-exposition} ./watchdogmux/cmd/watchdog-mux
    "${build[@]}" -o "$STAGE/sbin/" ./packaging/cmd/pve-ha-switch
    "${build[@]}" -o "$STAGE/observer/" ./observer/cmd/pve-ha-observer
    # These are the largest programs, and do not run on a node. Less padding between their functions saves about 1 %.
    "${build[@]}" -ldflags "$ldflags -funcalign=16" -o "$STAGE/bin/" ./simulator/cmd/pve-ha-simulator ./compat/cmd/pve-ha-tester
    mv "$STAGE"/bin/pve-ha-{,go-}simulator # the package of the Perl stack has the first name
    cp lrm/agent/action/guest-action node/notify/helper/notify "$STAGE/libexec/"
    "${GO:-go}" run -trimpath ./hactl/cmd/ha-manager-docs "$STAGE/docs"
    cp packaging/man/pve-ha-{crm,lrm}.8 "$STAGE/docs/"
    cp packaging/man/{pve-ha-switch,watchdog-mux}.8 "$STAGE/man8/"
    cp packaging/man/pve-ha-observer.8 "$STAGE/observer/"
    cp packaging/man/*.1 "$STAGE/man1/"
    modules . ./{crm,lrm,hactl,watchdogmux,packaging}/cmd/... | copyright >"$STAGE/copyright"
    modules . ./{simulator,compat}/cmd/... | copyright >"$STAGE/copyright-simulator"
    modules . ./observer/cmd/... ./hactl/cmd/pve-ha-exposition | copyright >"$STAGE/observer/copyright"
    cat packaging/lintian-overrides{,-diversions} >"$STAGE/lintian-overrides"
    changelog pve-ha-go >"$STAGE/changelog"
    compress "$STAGE"/docs/*.[18] "$STAGE"/man[18]/* "$STAGE"/observer/*.8 "$STAGE/changelog"
}

# stage_web does the same for pve-ha-go-web, which has no compiled programs.
stage_web() {
    mkdir -p "$STAGE/web"
    (cd web/ui && xargs cat <files.txt) >"$STAGE/web/pve-ha-go.js"
    "${GO:-go}" run -trimpath ./web/cmd/pve-ha-manual docs "$STAGE/web/manual"
    copyright </dev/null | sed '/^Comment: The programs are linked/,/^$/{/./d}' >"$STAGE/web/copyright"
    changelog pve-ha-go-web >"$STAGE/web/changelog"
    compress "$STAGE/web/changelog"
}

# pack SUFFIX ARCH builds a package from the staged files, and prints its path.
pack() {
    local deb=$OUT/pve-ha-go${1}_${VERSION}_$2.deb
    "$NFPM" package --config "packaging/nfpm$1.yaml" --packager deb --target "$deb" >&2
    echo "$deb"
}

mkdir -p "$OUT"
for ARCH in "$@"; do
    export ARCH
    stage "$ARCH"
    for part in '' -observer -simulator; do
        pack "$part" "$ARCH"
    done
done
stage_web
pack -web all
