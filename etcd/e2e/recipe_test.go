//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// The headings of the recipes in the manual.
const (
	webRecipe      = "nginx behind an address"
	databaseRecipe = "PostgreSQL with its disk and address"
	upgradeRecipe  = "Upgrading a managed service"
)

// group is what a recipe keeps together.
type group struct {
	address string
	mount   string // "" for none
	sids    []ha.SID
}

var (
	site     = group{address: "10.99.0.100", sids: []ha.SID{"ip:10.99.0.100/24", "unit:nginx.service"}}
	database = group{address: "10.99.0.101", mount: "/srv/db", sids: []ha.SID{"unit:srv-db.mount", "ip:10.99.0.101/24", "unit:postgresql@15-main.service"}}
)

// mirror makes the packages in /opt all that apt knows, and answers its questions.
const mirror = `[ ! -e /opt/Packages ] || exit 0
cd /opt
for deb in nginx/*.deb postgresql/*.deb; do
	name=$(dpkg-deb -f $deb Package).deb
	ln -sf $deb $name
	dpkg-deb -f $deb
	printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' $name $(stat -c %s $deb) $(sha256sum <$deb | cut -d' ' -f1)
done >Packages
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/opt ./' >/etc/apt/sources.list
echo 'APT::Get::Assume-Yes "true"; Dpkg::Use-Pty "false";' >/etc/apt/apt.conf.d/yes
echo 'debconf debconf/frontend select Noninteractive' | debconf-set-selections
mkdir -p /usr/share/man/man1 /usr/share/man/man7
apt-get update`

var prompt = regexp.MustCompile(`(?m)^    (all|node[0-9])# (.*)$`)

// follow types the commands of a recipe in docs/etcd.md, and returns how many lines these are. TOKEN stands for the
// last that was printed.
func (c *cluster) follow(heading string, report func(format string, args ...any)) int {
	page, err := os.ReadFile("../../docs/etcd.md")
	require.NoError(c.t, err)
	_, text, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	commands := prompt.FindAllStringSubmatch(text, -1)
	require.NotEmpty(c.t, commands, heading)
	c.everywhere(mirror)
	token := ""
	for _, m := range commands {
		report("%s# %s\n", m[1], m[2])
		line := "cd /root; " + strings.ReplaceAll(m[2], "TOKEN", token)
		if m[1] == "all" {
			c.everywhere(line)
		} else if out := c.run(m[1], line); strings.HasSuffix(line, " token") {
			token = strings.TrimSpace(out)
		}
	}
	return len(commands)
}
