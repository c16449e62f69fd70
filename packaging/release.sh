#!/usr/bin/env bash
# release.sh ARCH...: builds all packages for these architectures, and turns them into a flat
# apt repository in dist/release. It takes the variables of build.sh and of repository.sh. An
# earlier dist/release is replaced only when the new one is complete.
set -euo pipefail
cd "$(dirname "$0")/.."

release=${OUT:-dist}/release

# A missing tool or a wrong key is reported before the build, which takes minutes.
packaging/repository.sh --check

mkdir -p "${release%/*}"
partial=$(mktemp -d "$release.XXXXXX")
trap 'rm -rf "$partial"' EXIT
chmod 755 "$partial"

OUT=$partial packaging/build.sh "$@" >/dev/null
OUT=$partial etcd/packaging/build.sh "$@" >/dev/null
packaging/repository.sh "$partial"

rm -rf "$release"
mv "$partial" "$release"
ls -d "$release"/*
