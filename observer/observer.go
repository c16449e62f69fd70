package observer

import (
	"errors"

	"pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/observer/compare"
	"pveha/observer/internal/forecast"
)

// eagerPause is the time between two polls while quorum or the start of an LRM is awaited, in seconds. A QDevice
// gives quorum without a change of the members.
const eagerPause = 2

// observer uses each poll of the cluster both to compare decisions and for the forecast.
type observer struct {
	*compare.Comparer
	master     *pve.CRM
	forecaster *forecast.Forecaster
}

func newObserver(master *pve.CRM, boot string, record history.Sink) *observer {
	own, _ := master.ReadLRMStatus(master.NodeName()) // the forecast can do without
	return &observer{
		Comparer:   compare.New(source{master}, record),
		master:     master,
		forecaster: forecast.New(master.NodeName(), boot, own, master.LocalFiles(), record),
	}
}

// Look is [compare.Comparer.Look] with the forecast.
func (o *observer) Look() (next ha.Seconds, err error) {
	next, err = o.Comparer.Look()
	if errors.Is(err, errNoQuorum) {
		members, _ := o.master.Files.Members(o.master.Context()) // the forecast can do without
		o.forecaster.NoQuorum(members, o.master.Monotonic())
		return eagerPause, err
	}
	if err != nil {
		return next, err
	}
	err = o.sample()
	if o.forecaster.AwaitsLRM() {
		next = min(next, eagerPause)
	}
	return next, err
}

// sample hands the last poll to the forecast.
func (o *observer) sample() error {
	status, in, at := o.Seen()
	if status.MasterNode == "" { // also for a moment while the file is replaced
		return nil
	}
	fencing, err := o.master.Fencing()
	if err != nil {
		return err
	}
	datacenter, err := o.master.Datacenter()
	if err != nil {
		return err
	}
	version, err := o.master.MembersVersion()
	if err != nil {
		return err
	}
	o.forecaster.Add(&forecast.Sample{
		At: at, Wall: in.Now, Members: in.Nodes.Members, Version: version, Status: status, LRMs: in.Nodes.Read(),
		Services: in.Services, Fencing: fencing, Policy: datacenter.HA.ShutdownPolicy,
	})
	return nil
}
