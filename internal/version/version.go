// Package version has the version of this project, for every program and package.
package version

import (
	"fmt"
	"io"
)

// Number is the version. packaging/common.sh reads this line, and sets the variable for a
// package that is built with another version.
var Number = "0.22.0"

// Answer prints the version of a program if that is what its arguments ask for, and
// reports whether they do. A program calls it before it touches the machine.
func Answer(program string, args []string, out io.Writer) bool {
	if len(args) != 1 || args[0] != "--version" {
		return false
	}
	fmt.Fprintf(out, "%s (pve-ha-go) %s\n", program, Number)
	return true
}
