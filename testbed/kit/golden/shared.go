package golden

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// sharedVariable is the environment variable with the path of the shared folder, if
// that is not beside the checkout.
const sharedVariable = "PVEHA_SHARED"

// Shared returns the path of an entry in the directory with Proxmox's own test data, which is not
// part of this repository. The directory is ../shared beside the checkout, or $PVEHA_SHARED, which
// may be relative to the checkout.
//
// The test fails if the entry is missing. So only tests with the build tag "upstream" may call it.
func Shared(t testing.TB, sub ...string) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	path, err := locate(dir, os.Getenv(sharedVariable), sub)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// errNoFolder says that there is no shared folder at all.
var errNoFolder = errors.New("no shared folder")

// locate finds sub in the given shared folder, or else in the one beside the checkout
// that contains dir.
func locate(dir, given string, sub []string) (string, error) {
	folder := given
	if folder == "" {
		folder = filepath.Join("..", "shared")
	}
	if !filepath.IsAbs(folder) {
		root, err := checkout(dir)
		if err != nil {
			return "", err
		}
		folder = filepath.Join(root, folder)
	}
	if _, err := os.Stat(folder); err != nil {
		return "", fmt.Errorf("%w at %s, and $%s names no other", errNoFolder, folder, sharedVariable)
	}
	path := filepath.Join(append([]string{folder}, sub...)...)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("the shared folder is incomplete: %w", err)
	}
	return path, nil
}

// checkout returns the root of the checkout that contains dir: the folder with go.mod.
func checkout(dir string) (string, error) {
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(filepath.Join(d, "go.mod")); err == nil {
			return d, nil
		}
		if d == filepath.Dir(d) {
			return "", fmt.Errorf("no go.mod in %s or above", dir)
		}
	}
}
