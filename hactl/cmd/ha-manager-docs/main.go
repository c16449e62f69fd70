// Command ha-manager-docs writes the manual page and the completion files of
// ha-manager into a directory, for packages.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"pveha/hactl"
	"pveha/internal/version"
)

func main() {
	if version.Answer("ha-manager-docs", os.Args[1:], os.Stdout) {
		return
	}
	if len(os.Args) == 3 && os.Args[2] == "etcd" {
		hactl.UseEtcd()
	} else if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: ha-manager-docs DIRECTORY [etcd]")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "ha-manager-docs:", err)
		os.Exit(1)
	}
}

// readable is the mode of files that everyone may read.
const readable = 0o644

func write(dir string) error {
	for name, text := range map[string]string{
		"ha-manager.1":    hactl.ManPage(),
		"ha-manager.bash": hactl.BashCompletion(),
		"_ha-manager":     hactl.ZshCompletion(),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), readable); err != nil {
			return err
		}
	}
	return nil
}
