package commands

import (
	"cmp"
	"context"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// simulatePlanned is "simulate --reboot" and "simulate --maintenance". Both say whether the node may go down, but a
// maintenance alone does not take it down.
func simulatePlanned(ctx context.Context, q *cli.Query, p cmdline.Params, node string) error {
	s := snapshot.Read(ctx, q.Cluster, q.Host.Node(), q.Clock.Now)
	predictor, err := q.PredictorOf(ctx, s)
	if err != nil {
		return err
	}
	report, err := predictPlanned(ctx, q, predictor, p, node)
	if err != nil {
		return err
	}
	gate := drain.Gate{Snapshot: s, Cluster: q.Cluster, Predictor: predictor, Ceph: q.Ceph, CephPatience: drain.PreviewPatience}
	verdict, err := gate.Ask(ctx, report.Absence())
	if err != nil {
		return err
	}
	for _, objection := range verdict.Objections {
		isKnown := slices.ContainsFunc(report.Problems, func(known whatif.Problem) bool {
			return known.Kind == objection.Kind && known.SID == objection.SID && known.Kind != whatif.CephRefuses && known.Kind != whatif.Recovering
		})
		if report.Event == whatif.Reboot && !isKnown {
			report.Problems = append(report.Problems, objection)
		}
	}
	for _, text := range predictor.Unchecked(node) {
		report.Problems = append(report.Problems, whatif.Problem{Kind: whatif.UncheckedStorage, Node: node, Text: text})
	}
	prediction := newPrediction(report)
	prediction.Downtime = &Downtime{Allowed: verdict.Open(), Reasons: verdict.Reasons()}
	var concluded conclusion = prediction.Downtime
	if report.Event == whatif.Maintenance {
		prediction.SwitchOff = newSwitchOff(s, report, predictor.OutsideHA(node), prediction.Downtime)
		concluded = prediction.SwitchOff
	}
	if err := q.Print(prediction, reportText(report, concluded)); err != nil || report.AllRun() {
		return err
	}
	return cli.ExitError(cli.ExitProblem)
}

// Downtime says whether the rest of the cluster can do without a node now.
type Downtime struct {
	Allowed bool     `json:"allowed"`
	Reasons []string `json:"reasons"` // against it
}

func (d *Downtime) addTo(p *cmdline.Page, r *whatif.Report) {
	node := r.Failed[0]
	p.WriteString("\n")
	switch {
	case d.Allowed && hasUncheckedStorage(r):
		p.Say("Check the storage that is named above before %s goes down. There is no other obstacle.", node)
	case d.Allowed:
		p.Say("The rest of the cluster can do without %s now.", node)
	default: // the reasons are among the problems of the report
		p.Say("%s must not go down now.", node)
	}
}

func hasUncheckedStorage(r *whatif.Report) bool {
	return slices.ContainsFunc(r.Problems, func(p whatif.Problem) bool {
		isUnanswered := p.Kind == whatif.Unsure && p.Storage != ""
		return p.Kind == whatif.UncheckedStorage || isUnanswered
	})
}

func predictPlanned(ctx context.Context, q *cli.Query, predictor cli.Predictor, p cmdline.Params, node string) (*whatif.Report, error) {
	if !p.Has("reboot") {
		return predictor.Maintain(node)
	}
	dc, err := snapshot.ReadConfig(ctx, q.Files, store.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return nil, err
	}
	return predictor.Reboot(node, cmp.Or(dc.HA.ShutdownPolicy, hacfg.DefaultShutdownPolicy))
}
