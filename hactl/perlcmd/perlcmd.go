// Package perlcmd finds and runs the ha-manager of the Perl package, which our package has
// diverted. That program takes its name from its module, so its messages are the same under any
// file name.
package perlcmd

import (
	"os"
	"os/exec"
	"strings"
	"syscall"

	"pveha/internal/release"
)

// Diverted is where the program is while ours has its name.
const Diverted = "/usr/sbin/ha-manager.pve-perl"

// handedOver is set in the environment of the program. If its path leads back to ours, by a link,
// a copy or a script, ours finds this variable and answers the call itself.
const handedOver = "PVEHA_HANDED_OVER"

// Program is the Perl command at a path.
type Program struct{ Path string }

func (p Program) String() string { return p.Path }

// Newer returns the version of the installed pve-ha-manager if it is newer than [release.Equal] and
// the program is there to take a call. Otherwise, and if dpkg cannot tell, it returns "".
func (p Program) Newer() string {
	_, again := os.LookupEnv(handedOver)
	if _, err := os.Stat(p.Path); err != nil || again {
		return ""
	}
	out, err := tool("dpkg-query", "--show", "--showformat=${Version}", "pve-ha-manager").Output()
	version := strings.TrimSpace(string(out))
	if err != nil || tool("dpkg", "--compare-versions", version, "gt", release.Equal).Run() != nil {
		return ""
	}
	return version
}

// tool prepares a program of dpkg, which is also found if the caller has no PATH.
func tool(name string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath(name); err != nil {
		name = "/usr/bin/" + name
	}
	return exec.Command(name, args...)
}

// Exec replaces this process with the program. It returns only if that fails.
func (p Program) Exec(args []string) error {
	return syscall.Exec(p.Path, append([]string{"ha-manager"}, args...), append(os.Environ(), handedOver+"=1"))
}
