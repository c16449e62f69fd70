package whatif_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/testbed/nodes"
)

// site is a cluster at rest as pmxcfs shows it, with nodes of 64 GiB.
type site struct {
	t               *testing.T
	now             int64
	files, kv, rows map[string]string
	status          *ha.ManagerStatus
	lrms            map[string]*ha.LRMStatus
	guests          []string
	running         map[string][]ha.SID
	properties      map[string]map[string]string
	offline         string
}

func newSite(t *testing.T, size int) *site {
	s := &site{
		t: t, now: nodes.Epoch.Add(time.Hour).Unix(), kv: map[string]string{}, rows: map[string]string{},
		lrms: map[string]*ha.LRMStatus{}, running: map[string][]ha.SID{}, properties: map[string]map[string]string{},
		files: map[string]string{"storage.cfg": "rbd: ceph\n\nzfspool: tank\n\ndrbd: mirror\n\nnfs: nas\n\tserver 192.0.2.9\n"},
	}
	s.status = &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: ha.Epoch(s.now), Proofs: &ha.Proofs{},
		NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
	}
	for i := range size {
		node := fmt.Sprint("node", i+1)
		s.status.NodeStatus[node] = ha.NodeOnline
		s.lrms[node] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: s.status.Timestamp, Guards: []string{}, Bridges: []string{"vmbr0"}}
		s.kv[node+"/kv/static-info"] = `{"cpus":8,"memory":68719476736}`
		s.rows["pve-node-9.0/"+node] = fmt.Sprint("100::", s.now)
		for _, storage := range []string{"local", "ceph", "tank", "mirror", "nas"} {
			s.rows["pve-storage-9.0/"+node+"/"+storage] = fmt.Sprint(s.now, ":100:1")
		}
	}
	return s
}

// guest adds a running guest outside HA.
func (s *site) guest(sid ha.SID, node string, settings ...string) {
	kind, dir := "qemu", "qemu-server"
	if sid.Type() == "ct" {
		kind, dir = "lxc", "lxc"
	}
	s.guests = append(s.guests, sid.Name()+" "+kind+" "+node)
	s.running[node] = append(s.running[node], sid)
	s.files["nodes/"+node+"/"+dir+"/"+sid.Name()+".conf"] = strings.Join(settings, "\n") + "\n"
	s.rows["pve-vm-9.0/"+sid.Name()] = fmt.Sprint("100:name:running:0:", s.now)
	s.properties[sid.Name()] = map[string]string{}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, ": ")
		s.properties[sid.Name()][key] = value
	}
}

func (s *site) stop(sid ha.SID) {
	s.rows["pve-vm-9.0/"+sid.Name()] = fmt.Sprint("0:name:stopped:0:", s.now)
}

func (s *site) service(sid ha.SID, node string, settings ...string) {
	s.guest(sid, node, settings...)
	s.files["ha/resources.cfg"] += sid.Type() + ": " + sid.Name() + "\n\n"
	s.status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: "uid" + sid.Name(), Running: true, Guarded: true}
}

// publish gives each node its value of a key.
func (s *site) publish(key string, values ...string) {
	for i, value := range values {
		s.kv[fmt.Sprintf("node%d/kv/%s", i+1, key)] = value
	}
}

func (s *site) model() *whatif.Model {
	properties, err := json.Marshal(s.properties)
	require.NoError(s.t, err)
	a := &nodes.Answers{Files: maps.Clone(s.files), Guests: nodes.GuestList(s.guests...), KV: s.kv, Properties: string(properties)}
	a.Files["ha/manager_status"] = string(s.status.Encode())
	var members, rows []string
	for key, row := range s.rows {
		rows = append(rows, key+":"+row+"\n")
	}
	for node, lrm := range s.lrms {
		a.Files["nodes/"+node+"/lrm_status"] = string(lrm.Encode())
		members = append(members, fmt.Sprintf(`%q:{"id":%s,"online":%d}`, node, strings.TrimPrefix(node, "node"), map[bool]int{true: 1}[node != s.offline]))
	}
	a.UsageRows = strings.Join(rows, "")
	a.Members = fmt.Sprintf(`{"nodename":"node1","version":3,"cluster":{"name":"lab","version":3,"nodes":%d,"quorate":1},"nodelist":{%s}}`,
		len(members), strings.Join(members, ","))
	cfg, _, _ := a.Config(s.t)
	master, err := pve.New(pve.Config{Config: cfg, OnlyKnownAgents: true})
	require.NoError(s.t, err)
	s.t.Cleanup(master.Close)
	model, err := whatiftest.Take(master)
	require.NoError(s.t, err)
	return model
}

// drain plans the drain of node1.
func (s *site) drain(request whatif.DrainRequest) *whatif.Drain {
	request.Node, request.Running = "node1", s.running["node1"]
	drain, err := s.model().Drain(request)
	require.NoError(s.t, err)
	return drain
}

// first returns the first guest of a drain without options.
func (s *site) first() whatif.Departure { return s.drain(whatif.DrainRequest{}).Guests[0] }

func (s *site) fail(node string) *whatif.Report {
	r, err := s.model().Fail(node)
	require.NoError(s.t, err)
	return r
}

func (s *site) objections(absence whatif.Absence) []whatif.Problem {
	problems, err := s.model().Objections(absence)
	require.NoError(s.t, err)
	return problems
}
