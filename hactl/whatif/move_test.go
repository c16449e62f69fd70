package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

const (
	intel    = "aes avx avx2 vmx"
	newIntel = intel + " avx512f"
	amd      = "aes avx avx2 svm sse4a"
)

var vm100 = []ha.SID{"vm:100"}

func TestTargetByCPU(t *testing.T) {
	for name, c := range map[string]struct {
		model           string
		flags           []string
		target, blocked string
	}{
		"twin before another vendor": {"host", []string{intel, amd, intel}, "node3", ""},
		"twin before a newer CPU":    {"host", []string{intel, newIntel, intel}, "node3", ""},
		"twin for a named type":      {"Skylake-Server", []string{newIntel, intel, newIntel}, "node3", ""},
		"unknown is neutral":         {"host", []string{intel, "", intel}, "node2", ""},
		"other microcode":            {"host", []string{intel + " md_clear", intel + " gds_no", intel + " md_clear"}, "node2", ""},
		"generic type":               {"x86-64-v3", []string{intel, amd, intel}, "node2", ""},
		"only another vendor":        {"host", []string{intel, amd, amd}, "node2", "is from AMD instead of Intel"},
		"only the way back crashes":  {"host", []string{intel, newIntel, newIntel}, "node2", "from node2 back to node1"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, add := range []func(*site, ha.SID, string, ...string){(*site).guest, (*site).service} {
				s := newSite(t, 3)
				s.publish("cpuflags-kvm", c.flags...)
				add(s, "vm:100", "node1", "cpu: "+c.model)
				require.True(t, s.fail("node1").Survived())
				d := s.first()
				require.Equal(t, c.target, d.Target)
				if c.blocked == "" {
					require.Empty(t, d.Blocked)
					continue
				}
				require.Contains(t, d.Blocked, c.blocked)
				require.True(t, d.NeedsRestart)
				accepted := s.drain(whatif.DrainRequest{Accept: []string{d.Objection}})
				require.Empty(t, accepted.Guests[0].Blocked)
				require.Len(t, accepted.Problems, 1)
				require.Equal(t, "cpu", accepted.Problems[0].Name)
				restarted := whatif.Departure{SID: "vm:100", Managed: d.Managed, Way: whatif.Restart, Target: "node2"}
				require.Equal(t, restarted, s.drain(whatif.DrainRequest{Restart: vm100}).Guests[0])
			}
		})
	}
}

func TestTargetByRelease(t *testing.T) {
	s := newSite(t, 3)
	s.publish("version-info", `{"release":"9.0"}`, `{"release":"8.4"}`, `{"release":"9.0"}`)
	s.service("vm:100", "node1", "scsi0: ceph:a,iothread=1")
	require.Equal(t, "node3", s.first().Target)
	require.Contains(t, s.drain(whatif.DrainRequest{}).Problems[0].Text, "QEMU 10.0.2")
	require.Equal(t, "node2", s.fail("node1").Services[0].To, "a recovery has no doubts")
	s.files["ha/rules.cfg"] = "node-affinity: home\n\tresources vm:100\n\tnodes node1:3,node2:2,node3:1\n"
	require.Equal(t, "node2", s.first().Target, "a doubt does not override a priority")
}

func TestTargetByReplica(t *testing.T) {
	s := newSite(t, 3)
	s.guest("ct:200", "node1", "rootfs: tank:subvol-200-disk-0")
	s.guest("vm:100", "node1", "scsi0: tank:vm-100-disk-0", "cpu: host")
	s.files["replication.cfg"] = "local: 100-0\n\ttarget node3\n\nlocal: 200-0\n\ttarget node3\n"
	for _, d := range s.drain(whatif.DrainRequest{}).Guests {
		require.Equal(t, "node3", d.Target)
		require.Empty(t, d.Blocked)
	}
	s.offline = "node3"
	d := s.drain(whatif.DrainRequest{CopyDisks: true}).Guests[1]
	require.Contains(t, d.Blocked, "only to a target of its replication jobs")
	require.True(t, d.NeedsRestart)
}

func TestRefusedMoves(t *testing.T) {
	for setting, c := range map[string]struct {
		blocked string
		restart bool
	}{
		"vga: std,clipboard=vnc\nmachine: pc-q35-9.2": {"VNC clipboard", true},
		"amd-sev: type=std":                           {"amd-sev", true},
		"ivshmem: size=32":                            {"ivshmem", false},
		"usb0: host=1-2":                              {"a device of its own node", false},
		"ide2: local:iso/a.iso,media=cdrom":           {"eject it", false},
	} {
		s := newSite(t, 3)
		s.service("vm:100", "node1", setting)
		d := s.first()
		require.Contains(t, d.Blocked, c.blocked)
		require.Empty(t, d.Objection)
		require.Equal(t, c.restart, d.NeedsRestart, setting)
	}
}

func TestRefusedWayBack(t *testing.T) {
	s := newSite(t, 3)
	s.guest("vm:100", "node1", "net0: virtio,bridge=vmbr0")
	s.lrms["node1"].Bridges = []string{"vmbr1"}
	require.Equal(t, "return", s.first().Objection)
}

func TestTargetAfterFailedMove(t *testing.T) {
	s := newSite(t, 3)
	s.service("vm:100", "node1")
	avoiding := func(nodes ...string) whatif.Departure {
		return s.drain(whatif.DrainRequest{Avoid: map[ha.SID][]string{"vm:100": nodes}}).Guests[0]
	}
	require.Equal(t, "node3", avoiding("node2").Target)
	require.Contains(t, avoiding("node2", "node3").Blocked, "has already failed")

	entry := s.status.ServiceStatus["vm:100"]
	entry.MaintenanceNode, entry.FailedMoves = "node1", map[string]ha.FailedMove{"node2": {Count: 6, Time: ha.Epoch(s.now)}}
	require.Equal(t, "node3", s.first().Target)
	s.offline = "node3"
	require.Equal(t, "node2", s.first().Target, "the master's pause blocks no plan")

	s.offline, s.status.Proofs, entry.FailedMoves = "", nil, nil
	require.Equal(t, "node3", avoiding("node2").Target, "under a Perl master")
}

func TestRulesBindIgnoredGuest(t *testing.T) {
	for name, text := range map[string]string{
		"ha/rules.cfg":  "node-affinity: home\n\tresources vm:100\n\tnodes node1,node3\n\tstrict 1\n",
		"ha/groups.cfg": "group: home\n\tnodes node1,node3\n\trestricted 1\n",
	} {
		s := newSite(t, 3)
		s.guest("vm:100", "node1")
		s.files["ha/resources.cfg"], s.files[name] = "vm: 100\n\tstate ignored\n", text
		if name == "ha/groups.cfg" {
			s.files["ha/resources.cfg"] += "\tgroup home\n"
		}
		require.Equal(t, "node3", s.drain(whatif.DrainRequest{Restart: vm100}).Guests[0].Target, name)
	}
}

func TestFaultOfTarget(t *testing.T) {
	s := newSite(t, 2)
	s.service("vm:100", "node1", "net0: virtio,bridge=vmbr0", "scsi0: nas:a")
	returning := func(runs bool) string {
		plan, err := s.model().Return(whatif.ReturnRequest{Node: "node2", Guests: []whatif.Returning{{SID: "vm:100", From: "node1", Running: runs}}})
		require.NoError(t, err)
		return plan.Guests[0].Blocked
	}
	require.Empty(t, returning(true))

	s.lrms["node2"].Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: "no port"}}
	require.Contains(t, s.first().Blocked, "has no link")
	require.Contains(t, returning(true), "has no link")
	require.Empty(t, returning(false))

	s.lrms["node1"].Conditions.Links = s.lrms["node2"].Conditions.Links
	require.Empty(t, s.first().Blocked, "the move makes it no worse")

	s.status.ServiceStatus["vm:100"].Evacuated = map[string]ha.Evacuation{"node2": {Count: 1, Time: ha.Epoch(s.now)}}
	require.Contains(t, returning(true), "has recently had to leave that node")

	s.lrms["node2"].Conditions.Storages = map[string]ha.Condition{"nas": {Fault: "it hangs"}}
	require.Contains(t, s.first().Blocked, "is not active")
	require.Contains(t, returning(true), "is not active")
}

func TestStartAtBoot(t *testing.T) {
	s := newSite(t, 3)
	s.guest("vm:100", "node1", "onboot: 1")
	s.guest("vm:101", "node1")
	s.running = nil
	require.Equal(t, vm100, s.drain(whatif.DrainRequest{}).StartAtBoot)
}
