// Command pve-ha-manual converts the user's manual to HTML, for the package pve-ha-go-web. It is not installed.
//
// Usage: pve-ha-manual DOCS-DIRECTORY OUTPUT-DIRECTORY
package main

import (
	"errors"
	"fmt"
	"os"

	"pveha/internal/version"
	"pveha/web/manual"
)

func main() {
	if version.Answer("pve-ha-manual", os.Args[1:], os.Stdout) {
		return
	}
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "pve-ha-manual:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: pve-ha-manual DOCS-DIRECTORY OUTPUT-DIRECTORY")
	}
	files, err := manual.Build(os.DirFS(args[0]))
	if err != nil {
		return fmt.Errorf("in %s: %w", args[0], err)
	}
	return files.Write(args[1])
}
