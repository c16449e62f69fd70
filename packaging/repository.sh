#!/usr/bin/env bash
# repository.sh DIR: turns a directory of Debian packages into a flat apt repository, and writes
# their checksums to SHA256SUMS. $SIGNING_KEY names a secret key in the caller's GnuPG keyring;
# without it, nothing is signed. Apart from the signatures, the same packages and the same
# commit give the same bytes.
#
# repository.sh --check: only verifies that the tools and the key are available.
set -euo pipefail
export TZ=UTC LC_ALL=C
umask 022 # apt and web servers read the repository as other users

public_key=pve-ha-go.asc

fail() {
    echo "$1" >&2
    exit 1
}

# signing_fingerprint prints the fingerprint of $SIGNING_KEY. gpg also accepts a part of a user
# ID, which can match several keys, and would then sign with the first and export all of them.
signing_fingerprint() {
    local listing fingerprints
    command -v gpg >/dev/null || fail "SIGNING_KEY is set, but gpg is missing: apt install gpg gpg-agent"
    listing=$(gpg --batch --with-colons --list-secret-keys -- "$SIGNING_KEY") ||
        fail "SIGNING_KEY is '$SIGNING_KEY', but gpg has no such secret key: see gpg --list-secret-keys"
    # In field 12 of a key, S means that it or a subkey can sign, and has not expired or been revoked.
    mapfile -t fingerprints < <(awk -F: '
        $1 == "sec" { usable = $12 ~ /S/ }
        $1 == "fpr" && usable { print $10; usable = 0 }' <<<"$listing")
    case ${#fingerprints[@]} in
    0) fail "SIGNING_KEY is '$SIGNING_KEY', but that key has expired, is revoked or cannot sign" ;;
    1) echo "${fingerprints[0]}" ;;
    *) fail "SIGNING_KEY is '$SIGNING_KEY', which matches several keys. Use one of these fingerprints: ${fingerprints[*]}" ;;
    esac
}

# check_algorithms FINGERPRINT fails for a key that gpg signs with, but that apt 3 and its verifier
# sqv reject. gpg lists the signature of a subkey on its primary key only among the packets.
check_algorithms() {
    local packets rejected="SIGNING_KEY is '$SIGNING_KEY', but apt on Debian 13 would reject the repository"
    local weak_digest='digest algo (1|2|3|11)[,)]' # MD5, SHA-1, RIPEMD-160, SHA-224
    local dsa='version [0-9]+, algo 17,'
    local short_rsa='pkey\[0\]: \[(1?[0-9]{3}|20[0-3][0-9]|204[0-7]) bits\]$'
    packets=$(gpg --batch --export-options export-minimal --export-filter 'drop-subkey=usage !~ s || revoked -t' --export "$1" |
        gpg --batch --list-packets)
    if grep -qE -e "$dsa" -e "$short_rsa" -e brainpool <<<"$packets"; then
        fail "$rejected: the key is DSA, Brainpool, or RSA with less than 2048 bits. Use an Ed25519 key"
    fi
    if grep -qE "$weak_digest" <<<"$packets"; then
        fail "$rejected: a self-signature uses SHA-1 or another weak hash. Renew that of the primary key with 'gpg --quick-set-expire $1 DATE'. A signing subkey has to be revoked and replaced"
    fi
}

write_indexes() {
    local release
    apt-ftparchive -o APT::FTPArchive::MD5=false -o APT::FTPArchive::SHA1=false packages . |
        sed 's|^Filename: \./|Filename: |' >Packages.unsorted
    apt-sortpkgs Packages.unsorted >Packages
    rm Packages.unsorted
    gzip -9nk Packages
    # Not redirected into the directory, where apt-ftparchive would list its own output.
    release=$(apt-ftparchive \
        -o APT::FTPArchive::MD5=false \
        -o APT::FTPArchive::SHA1=false \
        -o APT::FTPArchive::Release::Origin=pve-ha-go \
        -o APT::FTPArchive::Release::Label=pve-ha-go \
        -o "APT::FTPArchive::Release::Date=$(date --rfc-email --date "@$SOURCE_DATE_EPOCH")" \
        release .)
    echo "$release" >Release
}

# sign FINGERPRINT signs the index and the checksums, and adds the public key.
sign() {
    local gpg=(gpg --local-user "$1" --digest-algo SHA512 --armor)
    "${gpg[@]}" --output InRelease --clearsign Release
    "${gpg[@]}" --output Release.gpg --detach-sign Release
    "${gpg[@]}" --output SHA256SUMS.asc --detach-sign SHA256SUMS
    "${gpg[@]}" --output "$public_key" --export-options export-minimal --export "$1"
}

[ $# = 1 ] || fail "usage: repository.sh DIR|--check"
command -v apt-ftparchive >/dev/null || fail "apt-ftparchive is missing: apt install apt-utils"
fingerprint=
if [ -n "${SIGNING_KEY:-}" ]; then
    fingerprint=$(signing_fingerprint)
    check_algorithms "$fingerprint"
fi
[ "$1" != --check ] || exit 0

SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$(dirname "$0")" log -1 --format=%ct)}
[ -z "${GNUPGHOME:-}" ] || GNUPGHOME=$(realpath "$GNUPGHOME")
cd "$1"
compgen -G '*.deb' >/dev/null || fail "there is no package in $1"

# Signatures of an earlier run would not match the new index.
rm -f Packages Packages.gz Release InRelease Release.gpg SHA256SUMS.asc "$public_key"
chmod 644 -- *.deb
sha256sum -- *.deb >SHA256SUMS
write_indexes
if [ -n "$fingerprint" ]; then
    sign "$fingerprint"
    echo "The repository is signed with the key $fingerprint." >&2
else
    echo "The repository is not signed, because SIGNING_KEY is not set." >&2
fi
