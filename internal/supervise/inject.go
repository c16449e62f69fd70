//go:build faults

package supervise

import (
	"os"
	"time"
)

// faultDir is where a test on containers requests faults, with files such as "metrics.panic" and "metrics.hang".
const faultDir = "/run/pve-ha-injected-faults/"

// injectFault makes a part panic, or hang for as long as the test requests it.
func injectFault(p Part) {
	if isRequested(p.String() + ".panic") {
		panic("injected fault in " + p.String())
	}
	for isRequested(p.String() + ".hang") {
		time.Sleep(time.Second)
	}
}

func isRequested(fault string) bool {
	_, err := os.Stat(faultDir + fault)
	return err == nil
}
