package hactl

import (
	"os"
	"os/exec"
	"strings"
	"syscall"

	"pveha/internal/release"
)

// DivertedPerlProgram is where the program is while pve-ha-go has its name.
const DivertedPerlProgram = "/usr/sbin/ha-manager.pve-perl"

// handedOver is set in the environment of the program. If its path leads back to pve-ha-go, by a link,
// a copy or a script, pve-ha-go finds this variable and answers the call itself.
const handedOver = "PVEHA_HANDED_OVER"

// PerlProgram is the Perl command at a path.
type PerlProgram struct{ Path string }

func (p PerlProgram) String() string { return p.Path }

// Newer returns the version of the installed pve-ha-manager if it is newer than [release.Equal] and the
// program is there to take a call. Otherwise, and if dpkg fails, it returns "".
func (p PerlProgram) Newer() string {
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
func (p PerlProgram) Exec(args []string) error {
	return syscall.Exec(p.Path, append([]string{"ha-manager"}, args...), append(os.Environ(), handedOver+"=1"))
}
