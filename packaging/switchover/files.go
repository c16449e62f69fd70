package switchover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"pveha/hactl/doctor"
)

// packageName is the package that diverts files.
const packageName = "pve-ha-go"

// perlPackage is the package whose files are diverted.
const perlPackage = "pve-ha-manager"

// The directories of pve-ha-go.
const (
	programs = doctor.Programs
	shared   = "/usr/share/pve-ha-go/"
)

// replacement is a file of the Perl package that is replaced by a link to a file of pve-ha-go.
type replacement struct {
	path   string // of the Perl package
	native string
	aside  string // where the file of the Perl package is moved to
}

// replacements are the replaced files, programs first.
var replacements = []replacement{
	program("pve-ha-crm"), program("pve-ha-lrm"), program("ha-manager"), program("watchdog-mux"),
	document("/usr/share/bash-completion/completions/", "ha-manager", "ha-manager.bash"),
	document("/usr/share/zsh/vendor-completions/", "_ha-manager", "_ha-manager"),
	document("/usr/share/man/man1/", "ha-manager.1.gz", "ha-manager.1.gz"),
	document("/usr/share/man/man8/", "pve-ha-crm.8.gz", "pve-ha-crm.8.gz"),
	document("/usr/share/man/man8/", "pve-ha-lrm.8.gz", "pve-ha-lrm.8.gz"),
}

func program(name string) replacement {
	path := "/usr/sbin/" + name
	return replacement{path: path, native: programs + name, aside: path + ".pve-perl"}
}

// document returns the replacement for a file that other programs find by listing its directory.
// The Perl package's file must therefore be moved to a different directory.
func document(dir, name, native string) replacement {
	return replacement{path: dir + name, native: shared + "docs/" + native, aside: shared + "perl/" + name}
}

// fileState says which package the current file belongs to.
type fileState string

const (
	stateNative  fileState = "ours"
	stateTheirs  fileState = "theirs"
	stateHalfway fileState = "halfway"
	stateForeign fileState = "diverted by another package"
)

// diversions exchanges the files of the Perl package for links to those of pve-ha-go, and registers that
// with dpkg.
type diversions struct {
	Root
	run func(name string, args ...string) (string, error)
}

func (n *Node) files() diversions { return diversions{n.Root, n.Run} }

// inspect returns the state of a file.
func (d diversions) inspect(r replacement) (fileState, error) {
	owner, err := d.diverted(r)
	if err != nil {
		return "", err
	}
	linked := d.linked(r.native, r.path)
	switch {
	case owner != "" && owner != packageName:
		return stateForeign, nil
	case owner == packageName && linked:
		return stateNative, nil
	case owner == "" && !linked && !d.there(r.aside):
		return stateTheirs, nil
	}
	return stateHalfway, nil
}

// diverted returns the package that diverts the file, or "".
func (d diversions) diverted(r replacement) (string, error) {
	out, err := d.run("dpkg-divert", "--listpackage", r.path)
	if err != nil {
		return "", fmt.Errorf("cannot tell whether %s is diverted: %w", r.path, err)
	}
	return strings.TrimSpace(out), nil
}

// replace replaces a file with that of pve-ha-go. It works in any state.
func (d diversions) replace(r replacement) error {
	state, err := d.inspect(r)
	switch {
	case err != nil:
		return err
	case state == stateForeign:
		return fmt.Errorf("%s is diverted by another package: see dpkg-divert --list", r.path)
	case state == stateNative:
		return nil
	}
	// Without --rename, because that would leave no file in place for a moment.
	if _, err := d.run("dpkg-divert", "--quiet", "--package", packageName, "--add", "--no-rename", "--divert", r.aside, r.path); err != nil {
		return fmt.Errorf("cannot divert %s: %w", r.path, err)
	}
	if !d.linked(r.native, r.path) && d.there(r.path) && !d.there(r.aside) {
		err := os.MkdirAll(filepath.Dir(d.at(r.aside)), 0o755)
		if err == nil {
			err = os.Link(d.at(r.path), d.at(r.aside))
		}
		if err != nil {
			return fmt.Errorf("cannot keep %s: %w", r.path, err)
		}
	}
	return d.link(r.native, r.path)
}

// restore puts the file of the Perl package back. It works in any state.
func (d diversions) restore(r replacement) error {
	state, err := d.inspect(r)
	switch {
	case err != nil:
		return err
	case state == stateTheirs || state == stateForeign:
		return nil
	}
	if err := d.bringBack(r); err != nil {
		return fmt.Errorf("cannot restore %s: %w", r.path, err)
	}
	owner, err := d.diverted(r)
	if err != nil || owner == "" {
		return err
	}
	if _, err := d.run("dpkg-divert", "--quiet", "--package", packageName, "--remove", "--no-rename", r.path); err != nil {
		return fmt.Errorf("cannot end the diversion of %s: %w", r.path, err)
	}
	return nil
}

func (d diversions) bringBack(r replacement) error {
	aside, err := os.Lstat(d.at(r.aside))
	if errors.Is(err, fs.ErrNotExist) {
		if d.linked(r.native, r.path) {
			return os.Remove(d.at(r.path)) // the Perl package has no such file
		}
		return nil
	}
	if err != nil {
		return err
	}
	if there, err := os.Lstat(d.at(r.path)); err == nil && os.SameFile(there, aside) {
		return os.Remove(d.at(r.aside)) // both are names of one file, and renaming one to the other does nothing
	}
	return os.Rename(d.at(r.aside), d.at(r.path))
}
