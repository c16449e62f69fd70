package doctor

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unicode"
)

// The check of the optional package pve-ha-go-web. The package hides its failures from Proxmox's
// daemons, so its panels would disappear without an error. Loading Proxmox's API to find out would
// take a second or more. Instead, each daemon records the result when it starts or reloads; see
// web/perl/PVEHAGo/Web/LoadStatus.pm. While all is well, the check runs no program.

const (
	webPackage   = "pve-ha-go-web"
	webInstalled = "/usr/share/pve-ha-go-web/HAConfig.pm"
	webShim      = "/usr/share/perl5/PVE/API2/HAConfig.pm"
	webShimMark  = "# Installed by pve-ha-go-web.\n"
	webDiverted  = webShim + ".distrib"
	webRecords   = "/run/pve-ha-go-web/"
	// webRecordSize limits what is read of a record, which pveproxy writes as an unprivileged user.
	webRecordSize = 512
)

var (
	webDaemons = []string{"pvedaemon", "pveproxy"}
	webAssets  = []string{"/usr/share/pve-manager/js/pve-ha-go.js", "/usr/share/pve-manager/css/pve-ha-go.css"}
	dpkgLocks  = []string{"/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock"}
)

// webFault is the reason why pve-ha-go-web does not work. The zero value means that none is known.
type webFault struct{ cause, advice string }

func webNotLoaded(x *checkRun) {
	if fault := x.local.web; fault.cause != "" {
		x.addFinding("%s does not work on this node, which does not affect HA itself: %s", webPackage, fault.cause).
			onNodes(x.Node).withAdvice(fault.advice)
	}
}

// web examines pve-ha-go-web. Files and records do not match while packages are being installed, which
// ends with the reload of the daemons. An installation may begin or end during the examination.
func (m *Machine) web() webFault {
	if !m.there(webInstalled) || m.Installing() {
		return webFault{}
	}
	fault := m.firstWebFault()
	if m.Installing() {
		return webFault{}
	}
	return fault
}

func (m *Machine) firstWebFault() webFault {
	shim, shimErr := os.ReadFile(m.Root + webShim)
	if shimErr == nil && !bytes.HasPrefix(shim, []byte(webShimMark)) {
		return m.replacedShim()
	}
	diverted, err := os.Stat(m.Root + webDiverted)
	if err != nil {
		return webFault{
			"pve-manager no longer has the module PVE::API2::HAConfig, through which it is loaded",
			"Install a release of pve-ha-go-web that supports this pve-manager, or remove the package",
		}
	}
	for _, file := range append([]string{webShim}, webAssets...) {
		if _, err := os.Stat(m.Root + file); errors.Is(err, fs.ErrNotExist) {
			return webFault{file + " is missing", "Reinstall pve-ha-go-web to restore the file"}
		}
	}
	for _, daemon := range webDaemons {
		// A daemon writes its record before systemd considers it started or reloaded. So the record
		// is read again once that state is known.
		if m.recordedFault(daemon, diverted).cause == "" {
			continue
		}
		if unit, err := m.Unit(daemon + ".service"); err == nil && unit.Active == "active" {
			return m.recordedFault(daemon, diverted)
		}
	}
	return webFault{}
}

func (m *Machine) replacedShim() webFault {
	out, _ := m.Run("dpkg-divert", "--listpackage", webShim) // it only refines the advice
	if owner := cmp.Or(strings.TrimSpace(out), webPackage); owner != webPackage {
		return webFault{
			webShim + " is diverted by " + owner,
			"A file can have only one diversion. Remove the other one, then reinstall pve-ha-go-web",
		}
	}
	return webFault{"its diversion of " + webShim + " is not in place", "Reinstall pve-ha-go-web to restore the diversion"}
}

// recordedFault interprets the record of a daemon. A record is valid only for the release of pve-manager
// that it names, by the modification time of the diverted module.
func (m *Machine) recordedFault(daemon string, diverted fs.FileInfo) webFault {
	const unsupported = "If that does not help, install a release that supports this pve-manager"
	record, err := m.webRecord(daemon)
	if err != nil {
		return webFault{daemon + " cannot record its state in " + webRecords + daemon, "Reinstall pve-ha-go-web to restore the file"}
	}
	stamp, rest, _ := strings.Cut(record, " ")
	result, message, _ := strings.Cut(rest, " ")
	switch {
	case stamp != strconv.FormatInt(diverted.ModTime().Unix(), 10):
		return webFault{
			daemon + " has not loaded it with the installed pve-manager",
			"Run 'systemctl reload pvedaemon pveproxy'. If that does not help, pve-manager no longer uses the diverted module: " +
				"install a release of pve-ha-go-web that supports it",
		}
	case result == "module":
		return webFault{daemon + " cannot load it: " + message, "Reinstall pve-ha-go-web to repair its Perl modules. " + unsupported}
	case result == "page":
		return webFault{daemon + " cannot add the panels to the page: " + message, "Reinstall pve-ha-go-web to hook the page again. " + unsupported}
	}
	return webFault{}
}

// webRecord returns the record of a daemon, without characters that would control a terminal.
func (m *Machine) webRecord(daemon string) (string, error) {
	file, err := os.Open(m.Root + webRecords + daemon)
	if err != nil {
		return "", err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, webRecordSize))
	printable := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, string(data))
	return strings.TrimRight(printable, ". "), err
}

// Installing reports whether apt or dpkg holds its lock. It does not take the lock, which would make them fail.
func (m *Machine) Installing() bool {
	return slices.ContainsFunc(dpkgLocks, func(name string) bool {
		file, err := os.Open(m.Root + name)
		if err != nil {
			return false
		}
		defer file.Close()
		lock := syscall.Flock_t{Type: syscall.F_RDLCK}
		return syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock) == nil && lock.Type != syscall.F_UNLCK
	})
}
