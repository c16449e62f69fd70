# What the scripts that build packages share. They source it in the root of the repository.
: "${NFPM:?is to name the program nfpm: run make deb}" "${OUT:=dist}"
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
VERSION=${VERSION:-$(sed -n 's/^var Number = "\(.*\)"$/\1/p' internal/version/version.go)}
address='^[^][<>@,[:cntrl:]]*[^][<>@,[:cntrl:][:space:]] <[^<>@,[:cntrl:][:space:]]+@[^<>@,[:cntrl:][:space:]]+\.[^<>@,[:cntrl:][:space:]]+>$'
if [ -z "${MAINTAINER:-}" ]; then
    MAINTAINER='The pve-ha-go developers <nobody@pveha.invalid>'
elif ! [[ $MAINTAINER =~ $address ]]; then
    echo "MAINTAINER is '$MAINTAINER', and has to be a name and an address: 'Jane Doe <jane@example.org>'" >&2
    exit 1
fi
export MAINTAINER SOURCE_DATE_EPOCH VERSION CGO_ENABLED=0 TZ=UTC LC_ALL=C

# compress FILE... puts each into a gzip file, without name and time.
compress() { gzip -9n "$@"; }

# changelog PACKAGE prints the changelog under that name, signed by the maintainer.
changelog() {
    awk -v name="$1" '
        /^pve-ha-go \(/ { sub(/^pve-ha-go/, name) }
        /^ -- / { $0 = " -- " ENVIRON["MAINTAINER"] substr($0, index($0, ">") + 1) }
        { print }' packaging/changelog
}

# modules FOLDER PROGRAM... prints the name and folder of each module of others that the programs link.
modules() {
    "${GO:-go}" list -C "$1" -deps -f '{{with .Module}}{{if and .Version (not .Replace)}}{{.Path}} {{.Dir}}{{end}}{{end}}' "${@:2}"
}

# indent prints a text as the rest of a field of a copyright file.
indent() { tr -d '\r' | sed 's/[[:space:]]*$//' | cat -s | sed 's/^$/./; s/^/ /'; }

# copyright prints the copyright file for the modules that it reads.
copyright() {
    local module dir text names
    cat packaging/copyright
    # Not every installation of Go has its license, which is that of golang.org/x/sys.
    sed '\|^golang.org/x/sys |{p; s|^[^ ]*|go/src|}' | sort -u -k1,1 | while read -r module dir; do
        text=$(find "$dir" -maxdepth 1 \( -name 'LICENSE*' -o -name 'NOTICE*' \) | sort | xargs -d '\n' -r sed -s '$G') names=
        [[ $text != *'Apache License'* ]] || names+=' and Apache-2.0'
        [[ $text != *'Permission is hereby granted'* ]] || names+=' and Expat'
        case $text in
        *'Redistribution and use'*endorse*) names+=' and BSD-3-Clause' ;;
        *'Redistribution and use'*) names+=' and BSD-2-Clause' ;;
        esac
        [ -n "$names" ] || { echo "the license of $module is not known: see $dir" >&2; exit 1; }
        printf '\nFiles: %s/*\nCopyright:\n' "$module"
        { grep -E '^ *Copyright .*[0-9]{4}' <<<"$text" || echo "the authors of $module"; } | sed 's/^ *//' | sort -u | indent
        echo "License: ${names# and }"
        sed '/^[[:space:]]*Apache License[[:space:]]*$/,/limitations under the License/{
            /^[[:space:]]*Apache License[[:space:]]*$/!d
            s|.*|The Apache License 2.0 is in /usr/share/common-licenses/Apache-2.0.|
        }' <<<"$text" | indent
    done
    printf '\nLicense: AGPL-3.0-or-later\n'
    indent <LICENSE
}

# A folder of its own for each build, because two may run at the same time.
STAGE=$(mktemp -d)
export STAGE
trap 'rm -rf "$STAGE"' EXIT
