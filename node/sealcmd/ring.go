package sealcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"pveha/internal/ownfile"
)

const (
	corosyncConf = "/etc/corosync/corosync.conf"
	// ringFiles has one file for each ID that this node has had.
	ringFiles = "/var/lib/corosync/ringid_*"
	// ringSize is the size of such a file. corosync truncates it before it writes.
	ringSize = 8
)

var stateDirOption = regexp.MustCompile(`(?m)^\s*state_dir\s*:`)

// readRing returns the names and contents of corosync's ring ID files, or "" if there are none.
func readRing(root string) (string, error) {
	if err := checkStateDir(root); err != nil {
		return "", err
	}
	paths, err := filepath.Glob(filepath.Join(root, ringFiles))
	if err != nil {
		return "", err
	}
	var rings []string
	for _, path := range paths {
		id, err := ownfile.Read(path)
		if err != nil {
			return "", err
		}
		if len(id) != ringSize {
			return "", fmt.Errorf("%s has no ring ID", path)
		}
		rings = append(rings, fmt.Sprintf("%s=%x", filepath.Base(path), id))
	}
	return strings.Join(rings, " "), nil
}

// checkStateDir fails if corosync may store its ring ID elsewhere. Old files in the usual place would never change.
func checkStateDir(root string) error {
	conf, err := os.ReadFile(filepath.Join(root, corosyncConf))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if stateDirOption.Match(conf) {
		return fmt.Errorf("%s sets state_dir", corosyncConf)
	}
	return err
}
