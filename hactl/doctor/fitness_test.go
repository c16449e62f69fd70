package doctor

import "pveha/internal/ha"

var noWatchdog = &ha.Condition{Fault: "it cannot open a watchdog: watchdog-mux does not run"}

func reportsFitness(fitness ha.Fitness) func(*world) {
	fitness.Report = &ha.NodeReport{}
	return func(w *world) { w.lrms["node2"].Fitness = fitness }
}

func withoutCRM(seconds ha.Seconds) func(*world) {
	return func(w *world) {
		lrm := w.lrms["node2"]
		lrm.Fitness.CRM = &ha.Condition{Fault: "its CRM does not run", Since: lrm.Timestamp.Add(-seconds)}
	}
}
