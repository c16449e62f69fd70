package doctor

import (
	"pveha/hactl/drain/record"
	"pveha/internal/platform"
	"pveha/internal/store"
)

func drainFile(x *checkRun) {
	if err := x.ParseErrs[store.DrainFile]; err != nil {
		x.addFinding("%v", err).withPhrase("damaged", err.Error()).
			withAdvice("Correct it, or end the run with " + platform.Command("ha-manager node return NODE --forget") + " and return its node by hand")
	}
}

func haltedDrain(x *checkRun) {
	if report := x.DrainReport(); report != nil && report.State == record.Halted {
		x.addFinding("%s", report.Text).onNodes(report.Node).withRemedy(x.DrainState().Remedy())
	}
}

func activeDrain(x *checkRun) {
	if report := x.DrainReport(); report != nil && report.State != record.Halted {
		x.addFinding("%s", report.Text).onNodes(report.Node).withRemedy(x.DrainState().Remedy())
	}
}
