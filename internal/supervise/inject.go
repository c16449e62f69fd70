//go:build faults

package supervise

import (
	"os"
	"time"
)

// faultDir is where a test on containers requests faults, with files such as "metrics.panic" and "metrics.hang".
const faultDir = "/run/pve-ha-injected-faults/"

// injectFault makes a part or the rounds panic, or hang for as long as the test requests it.
func injectFault(name string) {
	if isRequested(name + ".panic") {
		panic("injected fault in " + name)
	}
	for isRequested(name + ".hang") {
		time.Sleep(time.Second)
	}
}

func isRequested(fault string) bool {
	if _, err := os.Stat(faultDir + fault); err != nil {
		return false
	}
	_ = os.WriteFile(faultDir+fault+".reached", nil, 0o600) // the test waits for it
	return true
}
