//go:build deb

package packaging

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pveha/internal/release"
	"pveha/testbed/e2e/bed"
)

var lab = bed.Lab{Target: "package-test", Variables: []string{lastReleaseVariable, oldestReleaseVariable, unsealedReleaseVariable}, Furnish: furnish}

func TestMain(m *testing.M) { lab.Main(m.Run) }

// The packages are visible in this directory on the nodes.
const debsInside = "/srv/debs"

const (
	firstNative  = "0.9.0"
	secondNative = "0.9.1"
	firstPerl    = release.Equal
	secondPerl   = release.Equal + ".1"
	// firstManager is the pve-manager that came with firstPerl.
	firstManager = "9.3.1"
)

func nativeFile(version string) string {
	return fmt.Sprintf("%s/pve-ha-go_%s_%s.deb", debsInside, version, architecture())
}

func perlFile(version string) string {
	return fmt.Sprintf("%s/pve-ha-manager_%s.deb", debsInside, version)
}

func architecture() string {
	out, err := exec.Command("dpkg", "--print-architecture").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

// furnish builds the packages and adds the remaining parts of a Proxmox VE node.
func furnish(machine *bed.Layer) error {
	debs := filepath.Join(machine.Dir(), debsInside)
	if err := os.MkdirAll(debs, 0o755); err != nil {
		return err
	}
	return errors.Join(
		// The packages install these files themselves.
		os.Remove(filepath.Join(machine.Dir(), bed.ActionProgram)),
		os.Remove(filepath.Join(machine.Dir(), "usr", "sbin", "watchdog-mux")),
		os.RemoveAll(filepath.Join(machine.Dir(), filepath.Dir(bed.ActionProgram))),
		// Remove the rules that exclude manual pages.
		machine.Write("etc/dpkg/dpkg.cfg.d/99mmdebstrap", "", 0o644),
		machine.Perl(),
		buildNative(debs, firstNative, architecture()), buildNative(debs, secondNative, architecture()),
		buildPerl(debs, firstPerl), buildPerl(debs, secondPerl), buildPerl(debs, perlOf8), buildPerl(debs, perlOfTomorrow),
		buildPerl(debs, perlInvented),
	)
}

// buildNative builds our package with a given version.
func buildNative(dir, version string, architectures ...string) error {
	cmd := exec.Command("./build.sh", architectures...)
	cmd.Env = append(os.Environ(), "OUT="+dir, "VERSION="+version)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build.sh: %w\n%s", err, out)
	}
	return nil
}
