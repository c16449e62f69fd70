//go:build e2e

package e2e

import (
	"errors"
	"os"
	"testing"

	"pveha/testbed/e2e/bed"
)

// binVariable is the environment variable with the directory of the product's commands.
// The Makefile sets it.
const binVariable = "PVEHA_E2E_BIN"

var lab = bed.Lab{
	Target: "e2e", Variables: []string{binVariable},
	Furnish: func(machine *bed.Layer) error {
		return errors.Join(machine.Daemons(os.Getenv(binVariable)), machine.Perl())
	},
}

func TestMain(m *testing.M) { lab.Main(m.Run) }
