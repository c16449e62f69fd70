//go:build e2e

package e2e

import (
	"errors"
	"fmt"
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

func TestMain(m *testing.M) {
	lab.Main(func() int {
		if err := disableLinkLocalAddresses(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	})
}

// disableLinkLocalAddresses acts on the private network namespace of the run, which the browsers share
// with the switches of all clusters. Chromium aborts its pending requests with ERR_NETWORK_CHANGED whenever
// an address appears or disappears there, so a cluster that boots would disturb the other tests.
func disableLinkLocalAddresses() error {
	err := os.WriteFile("/proc/sys/net/ipv6/conf/default/disable_ipv6", []byte("1"), 0o600)
	if errors.Is(err, os.ErrNotExist) { // the kernel has no IPv6
		return nil
	}
	return err
}
