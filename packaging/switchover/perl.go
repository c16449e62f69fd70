package switchover

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/release"
)

// The range of supported releases of the Perl package. The package dependencies of pve-ha-go state
// the same range.
const (
	// oldestPerl is the last release for Proxmox VE 8. Older ones have a different
	// template for the notification about a fenced node.
	oldestPerl = "4.0.7~"
	beyondPerl = "6~"
)

// configured are the dpkg(1) states of an installed package. A package with outstanding triggers
// counts as fully installed.
var configured = []string{"installed", "triggers-awaited", "triggers-pending"}

// checkPackage checks whether pve-ha-go can replace this release of the Perl package.
func (n *Node) checkPackage() finding {
	const subject = "package"
	out, err := n.Run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", perlPackage)
	if err != nil || strings.HasPrefix(out, "not-installed") { // dpkg also lists packages that are merely referenced by others
		return found(harmful, subject, "%s is not installed: the web interface and the guests need its modules", perlPackage)
	}
	status, version, _ := strings.Cut(strings.TrimSpace(out), " ")
	if !slices.Contains(configured, status) {
		return found(harmful, subject, "%s is %s: complete its installation first (dpkg --configure -a)", perlPackage, status)
	}
	if !n.isVersion(version, "ge", oldestPerl) || !n.isVersion(version, "lt", beyondPerl) {
		return found(harmful, subject, "%s has version %s, and this package works with those from %s to before %s",
			perlPackage, version, strings.TrimSuffix(oldestPerl, "~"), strings.TrimSuffix(beyondPerl, "~"))
	}
	if n.isVersion(version, "le", release.Equal) {
		return found(fine, subject, "%s %s", perlPackage, version)
	}
	return n.checkNewer(subject, version)
}

// maxFiles is how many new files a finding names.
const maxFiles = 3

// checkNewer checks a Perl package that is newer than the release that pve-ha-go was compared with,
// by looking for unknown files.
func (n *Node) checkNewer(subject, version string) finding {
	news := fmt.Sprintf("%s %s is newer than %s, which this package was compared with", perlPackage, version, release.Equal)
	out, err := n.Run("dpkg-query", "--listfiles", perlPackage)
	if err != nil {
		return found(harmful, subject, "%s, and its files are not known: %v", news, err)
	}
	unknown := release.UnknownFiles(strings.Split(strings.TrimSpace(out), "\n"))
	switch {
	case len(unknown) == 0:
		return found(careful, subject, "%s; it has no new modules or programs", news)
	case n.Force:
		return found(careful, subject, "%s, and has new files: %s", news, ha.Some(unknown, maxFiles))
	}
	return found(harmful, subject, "%s, and this package may lack the features of its new files: %s. Upgrade %s, or use --force",
		news, ha.Some(unknown, maxFiles), packageName)
}

func (n *Node) isVersion(version, relation, other string) bool {
	_, err := n.Run("dpkg", "--compare-versions", version, relation, other)
	return err == nil
}

// meanwhile describes how the pve-ha-go programs handle the additions of a newer Perl release.
var meanwhile = []string{
	"commands and options that the ha-manager of pve-ha-go does not know go to the Perl program",
	"unknown settings and status fields are passed on, but have no effect in the daemons of pve-ha-go",
	"a pve-ha-go master reports a command that it cannot read, and does not carry it out",
}

// newerPerlWarning returns the lines of a warning about the Perl package while the pve-ha-go daemons run,
// or nil. No other check runs when the Perl package is upgraded.
func (n *Node) newerPerlWarning() []string {
	as := *n
	as.Force = true // the pve-ha-go daemons are already running
	switch f := as.checkPackage(); f.verdict {
	case careful: // only a newer release gets this verdict
		return append([]string{f.text}, meanwhile...)
	case harmful:
		return []string{f.text}
	case fine:
	}
	return nil
}

// Compare prints a warning if the Perl package may have something that pve-ha-go does not
// support, unless the daemons of the Perl package run.
func (n *Node) Compare() error {
	have, err := n.Installed()
	if err != nil || have == Perl {
		return err
	}
	for _, text := range n.newerPerlWarning() {
		n.say("%s: %s", packageName, text)
	}
	return nil
}
