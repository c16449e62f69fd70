package doctor

import (
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The checks of the setting start-alone.

// startAlone explains the setting wherever a node can have quorum when it has booted alone.
func startAlone(x *exam) {
	const price = "it may go by old files, lose changes, and start a guest that the other node still runs without a watchdog"
	c := x.fencing.Corosync
	switch split, _ := c.Split(); {
	case c.Agreed() || x.fencing.StartAlone && split != "":
	case x.fencing.StartAlone:
		x.at(pmxcfsio.FenceOptionsFile, 0, "with 'start-alone: 1', a node that boots alone goes on after %d s, as the Perl stack does: %s."+
			" Without the setting it waits for the other node, a fence device or 'ha-manager fence confirm'", ha.LockLifetime, price)
	case (c.QDevice || split != "") && !c.WaitForAll():
		x.say("a node that boots alone starts no guest until the other node is back, a fence device has switched that off, or you run 'ha-manager fence confirm'."+
			" With 'start-alone: 1' in %s it goes on after %d s, as the Perl stack does, but then %s", path(pmxcfsio.FenceOptionsFile), ha.LockLifetime, price)
	}
}

func unsafeStartAlone(x *exam) {
	if split, _ := x.fencing.Corosync.Split(); split != "" && x.fencing.StartAlone {
		x.at(pmxcfsio.FenceOptionsFile, 0, "with 'start-alone: 1', a node that is alone goes on after %d s, but with '%s' the other node keeps its quorum and"+
			" is not reset: both may run the same guest, and the changes of one are lost", ha.LockLifetime, split)
	}
}
