package doctor

import "pveha/hactl/whatif"

// hostedQDevice reports a node whose loss would end the quorum because the QDevice runs on it.
func hostedQDevice(x *checkRun) {
	for _, r := range x.losses {
		if r.Event == whatif.Failure && r.LosesQDevice {
			x.addFinding("the quorum depends on %s: %s", r.Failed[0], r.Problems[0].Text).onNodes(r.Failed...).withAdvice("Run corosync-qnetd on a machine outside the cluster")
		}
	}
}
