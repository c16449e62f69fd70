//go:build deb

package packaging

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"pveha/internal/release"
	"pveha/testbed/e2e/bed"
)

// perlFiles are the files of the stand-in for the Perl package: their paths and their
// sources.
var perlFiles = map[string]string{
	"usr/sbin/pve-ha-crm":   "daemon",
	"usr/sbin/pve-ha-lrm":   "daemon",
	"usr/sbin/ha-manager":   "ha-manager",
	"usr/sbin/watchdog-mux": "watchdog-mux",

	"usr/lib/systemd/system/pve-ha-crm.service":   "pve-ha-crm.service",
	"usr/lib/systemd/system/pve-ha-lrm.service":   "pve-ha-lrm.service",
	"usr/lib/systemd/system/watchdog-mux.service": "watchdog-mux.service",

	"usr/share/bash-completion/completions/ha-manager": "document",
	"usr/share/bash-completion/completions/pve-ha-crm": "completion",
	"usr/share/bash-completion/completions/pve-ha-lrm": "completion",
	"usr/share/zsh/vendor-completions/_ha-manager":     "document",
	"usr/share/zsh/vendor-completions/_pve-ha-crm":     "document",
	"usr/share/zsh/vendor-completions/_pve-ha-lrm":     "document",
	"usr/share/man/man1/ha-manager.1.gz":               "document",
	"usr/share/man/man8/pve-ha-crm.8.gz":               "document",
	"usr/share/man/man8/pve-ha-lrm.8.gz":               "document",
	"etc/default/pve-ha-manager":                       "document",

	"DEBIAN/control":   "control",
	"DEBIAN/conffiles": "conffiles",
	"DEBIAN/triggers":  "triggers",
	"DEBIAN/postinst":  "postinst",
	"DEBIAN/prerm":     "prerm",
	"DEBIAN/postrm":    "postrm",
}

// Releases of the stand-in with different files. All others differ only in the version.
const (
	// perlOf8 is the last release for Proxmox VE 8. It has no rules, and its units are
	// where Debian 12 has them.
	perlOf8 = "4.0.7"
	// perlOfTomorrow has a new kind of rule.
	perlOfTomorrow = "5.3.0"
	ruleOfTomorrow = "/usr/share/perl5/PVE/HA/Rules/Storage.pm"
	// perlInvented has a new option, new commands and a new property, and its master writes
	// what pve-ha-go does not know.
	perlInvented = bed.InventedRelease
)

// since5 matches the modules added in pve-ha-manager 5.
var since5 = regexp.MustCompile(`/(HashTools|Helpers|Rules|Rules/\w+|Usage/Dynamic)\.pm$`)

// filesOf returns the files of a release of the stand-in.
func filesOf(version string) map[string]string {
	files := maps.Clone(perlFiles)
	for _, path := range release.Files {
		if strings.HasSuffix(path, ".pm") && (version != perlOf8 || !since5.MatchString(path)) {
			files[path[1:]] = "document"
		}
	}
	switch version {
	case perlOf8:
		for path, source := range perlFiles {
			if name, ok := strings.CutPrefix(path, "usr/lib/systemd/"); ok {
				delete(files, path)
				files["lib/systemd/"+name] = source
			}
		}
	case perlOfTomorrow:
		files[ruleOfTomorrow[1:]] = "document"
	case perlInvented:
		files["usr/sbin/ha-manager"] = "ha-manager-invented"
	}
	return files
}

// buildPerl builds the stand-in for the Perl package with a given version.
func buildPerl(dir, version string) error {
	tree, err := os.MkdirTemp("", "perl-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tree)
	problems := []error{os.Chmod(tree, 0o755)}
	for name, source := range filesOf(version) {
		problems = append(problems, fill(filepath.Join(tree, name), filepath.Join("testdata", "perl", source), version))
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	out, err := exec.Command("dpkg-deb", "--root-owner-group", "--build", tree,
		filepath.Join(dir, fmt.Sprintf("pve-ha-manager_%s.deb", version))).CombinedOutput()
	if err != nil {
		return fmt.Errorf("dpkg-deb: %w\n%s", err, out)
	}
	return nil
}

// fill copies a file, sets the version in it, and keeps its mode.
func fill(path, source, version string) error {
	data, err := os.ReadFile(source)
	if err != nil {
		return err
	}
	mode := os.FileMode(0o644)
	if bytes.HasPrefix(data, []byte("#!")) {
		mode = 0o755
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, bytes.ReplaceAll(data, []byte("@VERSION@"), []byte(version)), mode)
}
