package replay

import (
	"fmt"
	"testing"

	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// BenchmarkRecorder measures what the recorder adds to a round with 10,000 guests on 32 nodes.
func BenchmarkRecorder(b *testing.B) {
	status := &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	in := &decide.Inputs{
		Status: status, Services: map[ha.SID]ha.ServiceConfig{}, Load: placement.Load{Guests: map[ha.SID]usage.Service{}},
		Nodes: &nodestate.View{LRMs: map[string]*ha.LRMStatus{}}, Rules: placement.Compile(&hacfg.Rules{}, &hacfg.Groups{}, nil, nil),
	}
	for i := range 10000 {
		sid, node, uid := ha.SID(fmt.Sprint("vm:", 100+i)), fmt.Sprint("node", i%32), fmt.Sprint("uid", i)
		status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: uid, Running: true}
		in.Services[sid], in.Load.Guests[sid] = ha.ServiceConfig{Node: node, State: ha.RequestStarted}, usage.Service{Node: node, State: ha.RequestStarted}
		if in.Nodes.LRMs[node] == nil {
			in.Nodes.LRMs[node] = &ha.LRMStatus{Results: map[string]ha.Result{}}
		}
		in.Nodes.LRMs[node].Results[uid] = ha.Result{SID: sid, State: ha.Started}
	}
	for _, decides := range []bool{false, true} {
		b.Run(fmt.Sprint("decides=", decides), func(b *testing.B) {
			recorder, s := NewRecorder(func(history.Event) {}), status.ServiceStatus["vm:100"]
			recorder.TookOver(status)
			for b.Loop() {
				s.Running = s.Running != decides
				recorder.Wrote(status)
				recorder.RoundEnded(&decide.Trace{Inputs: in}, nil)
			}
		})
	}
}
