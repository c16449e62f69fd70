# What the scripts that build packages share. They source it in the root of the repository.
: "${NFPM:?is to name the program nfpm: run make deb}" "${OUT:=dist}"
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
VERSION=${VERSION:-$(sed -n 's/^var Number = "\(.*\)"$/\1/p' internal/version/version.go)}
address='^[^][<>@,[:cntrl:]]*[^][<>@,[:cntrl:][:space:]] <[^<>@,[:cntrl:][:space:]]+@[^<>@,[:cntrl:][:space:]]+\.[^<>@,[:cntrl:][:space:]]+>$'
if [ -z "${MAINTAINER:-}" ]; then
    MAINTAINER='The pveha developers <pveha@localhost>'
elif ! [[ $MAINTAINER =~ $address ]]; then
    echo "MAINTAINER is '$MAINTAINER', and has to be a name and an address: 'Jane Doe <jane@example.org>'" >&2
    exit 1
fi
export MAINTAINER SOURCE_DATE_EPOCH VERSION CGO_ENABLED=0 TZ=UTC LC_ALL=C

# compress FILE... puts each into a gzip file, without name and time.
compress() { gzip -9n "$@"; }

# A folder of its own for each build, because two may run at the same time.
STAGE=$(mktemp -d)
export STAGE
trap 'rm -rf "$STAGE"' EXIT
