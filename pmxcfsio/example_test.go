package pmxcfsio_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"pveha/pmxcfsio"
)

// exampleRoot returns a directory that stands in for /etc/pve. On a node, leave [pmxcfsio.Config.Root] empty.
func exampleRoot() (root string, remove func()) {
	root, err := os.MkdirTemp("", "pve")
	if err != nil {
		log.Fatal(err)
	}
	for _, dir := range []string{"ha", "priv/lock", "nodes/node1"} {
		err = errors.Join(err, os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	// The link "local" shows that pmxcfs is mounted.
	if err := errors.Join(err, os.Symlink("nodes/node1", filepath.Join(root, "local"))); err != nil {
		log.Fatal(err)
	}
	return root, func() { _ = os.RemoveAll(root) } // it is a temporary directory
}

// A configuration file is read and written under the lock of its domain, which the Perl stack takes too.
func ExampleFS_Domain() {
	root, remove := exampleRoot()
	defer remove()
	fs, err := pmxcfsio.New(pmxcfsio.Config{Root: root})
	if err != nil {
		fmt.Println(err)
		return
	}

	ctx := context.Background()
	err = fs.Domain(ctx, "ha", nil, func(ctx context.Context) error {
		text, err := fs.Read(ctx, pmxcfsio.ResourcesFile)
		if err != nil && !errors.Is(err, pmxcfsio.ErrAbsent) {
			return err
		}
		return fs.Write(ctx, pmxcfsio.ResourcesFile, append(text, "vm: 100\n"...))
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	text, err := fs.Read(ctx, pmxcfsio.ResourcesFile)
	fmt.Printf("%q %v\n", text, err)
	// Output: "vm: 100\n" <nil>
}

// A program that only reports can open the file system so that it cannot change anything.
func ExampleNewReadOnly() {
	root, remove := exampleRoot()
	defer remove()
	fs, err := pmxcfsio.NewReadOnly(root, nil)
	if err != nil {
		fmt.Println(err)
		return
	}

	_, err = fs.Read(context.Background(), pmxcfsio.RulesFile)
	fmt.Println("no rules:", errors.Is(err, pmxcfsio.ErrAbsent))
	err = fs.Write(context.Background(), pmxcfsio.RulesFile, nil)
	fmt.Println("write refused:", err != nil)
	// Output:
	// no rules: true
	// write refused: true
}
