//go:build e2e

package e2e

import (
	"errors"
	"os"
	"testing"

	"pveha/testbed/e2e/bed"
)

// The Makefile sets these environment variables.
const (
	binVariable         = "PVEHA_E2E_BIN"     // the directory with the product's commands
	extJSVariable       = "PVEHA_EXTJS"       // ExtJS for the stand-in page
	pveVariable         = "PVEHA_PVE"         // the root of a real Proxmox VE; empty for the stand-ins
	pmxcfsVariable      = "PVEHA_PMXCFS"      // the pmxcfs that goes with it
	screenshotsVariable = "PVEHA_SCREENSHOTS" // where screenshots are saved; empty for none
)

var lab = bed.Lab{
	Target: "web-test", Variables: []string{binVariable, extJSVariable}, AtOnce: 4,
	Furnish: func(machine *bed.Layer) error {
		return errors.Join(machine.Daemons(os.Getenv(binVariable)), machine.Perl(), machine.Statd(), chosenProxmox().install(machine))
	},
}

func TestMain(m *testing.M) { lab.Main(m.Run) }
