// Package drill measures how long the watchdog of this machine really takes to reset it.
//
// A drill is a client of the multiplexer that hangs up without signing off. It then writes
// signs of life to the disk until the machine is gone. The multiplexer tells it which device
// it has armed and when it fed it last ([Witness]), and reads the results at its next start.
package drill

// Files are the files of drills.
type Files struct {
	Armed  string // what the running multiplexer has armed; gone after a boot
	Record string // the results, on the local disk
}

// DefaultFiles are those of a real node.
var DefaultFiles = Files{Armed: "/run/watchdog-mux.device", Record: "/var/lib/pve-ha/watchdog-drills.json"}
