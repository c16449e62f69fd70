package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

func (s *site) qdevice(algorithm, host string) {
	s.files["corosync.conf"] = "nodelist {\n"
	for node := range s.lrms {
		s.files["corosync.conf"] += "node {\nname: " + node + "\n}\n"
	}
	s.files["corosync.conf"] += "}\nquorum {\ndevice {\nvotes: 1\nnet {\nalgorithm: " + algorithm + "\nhost: " + host + "\n}\n}\n}\n"
}

func TestQDeviceInGuest(t *testing.T) {
	for _, c := range []struct {
		host, setting string
		found         bool
	}{
		{"192.0.2.20", "net0: name=eth0,ip=192.0.2.20/24", true},
		{"2001:db8::20", "ipconfig1: ip6=2001:db8:0::20/64", true},
		{"192.0.2.20", "tags: a;192.0.2.20", true},
		{"192.0.2.30", "net0: ip=dhcp", true},
		{"witness.example.org", "hostname: Witness", true},
		{"witness.example.org", "name: witness.example.com", false},
		{"192.0.2.20", "net0: gw=192.0.2.20,ip=192.0.2.200/24", false},
	} {
		s := newSite(t, 2)
		s.qdevice("ffsplit", c.host)
		s.files["sdn/pve-ipam-state.json"] = `{"zones":{"z":{"subnets":{"192.0.2.0/24":{"ips":{"192.0.2.1":{"gateway":1},"192.0.2.30":{"vmid":"100"}}}}}}}`
		s.guest("vm:100", "node1", c.setting)
		require.Equal(t, !c.found, s.fail("node1").Quorate, c)
		require.True(t, s.fail("node2").Quorate)
		require.Empty(t, s.objections(whatif.Absence{Node: "node1"}), "a drain moves it")
		require.Equal(t, c.found, s.objections(whatif.Absence{Node: "node1", Stopped: vm100}) != nil, c)
		s.stop("vm:100")
		require.True(t, s.fail("node1").Quorate, "a stopped guest is not the QDevice that votes")
	}
}

func TestQDeviceDuringReboot(t *testing.T) {
	s := newSite(t, 2)
	s.qdevice("ffsplit", "witness")
	s.service("ct:200", "node1", "hostname: witness")
	require.Empty(t, s.first().Blocked)
	for policy, quorate := range map[ha.ShutdownPolicy]bool{ha.PolicyMigrate: true, ha.PolicyFreeze: false, ha.PolicyFailover: false} {
		r, err := s.model().Reboot("node1", policy)
		require.NoError(t, err)
		require.Equal(t, quorate, r.Quorate, policy)
		require.Equal(t, quorate, s.objections(r.Absence()) == nil, policy)
	}
}

func TestRestartOfNeededQDevice(t *testing.T) {
	s := newSite(t, 3)
	s.qdevice("lms", "witness")
	s.guest("ct:200", "node1", "hostname: witness")
	s.offline = "node3"
	d := s.first()
	require.Contains(t, d.Blocked, "the QDevice goes down with ct:200")
	require.Empty(t, d.Objection)
}

func TestStorageServerInGuest(t *testing.T) {
	s := newSite(t, 3)
	s.guest("vm:100", "node1", "ipconfig0: ip=192.0.2.9/24")
	s.service("vm:101", "node2", "scsi0: nas:a")
	require.False(t, s.fail("node1").Survived())
	require.True(t, s.fail("node2").Survived())
	require.Empty(t, s.first().Blocked)
	require.Equal(t, "storage-guest", s.drain(whatif.DrainRequest{Restart: vm100}).Guests[0].Objection)
	want := whatif.Problem{Kind: whatif.NoStorage, SID: "vm:101", Name: "storage-guest", Text: "loses storage 'nas': its server is vm:100"}
	require.Equal(t, []whatif.Problem{want}, s.objections(whatif.Absence{Node: "node1", Stopped: vm100}))
}

func TestUncheckedStorage(t *testing.T) {
	s := newSite(t, 3)
	s.guest("vm:100", "node1", "scsi0: nas:a", "scsi1: ceph:a")
	require.Empty(t, s.model().Unchecked("node2"))
	s.guest("vm:101", "node1", "scsi0: mirror:a")
	require.Contains(t, s.model().Unchecked("node2")[0], "storage 'mirror' (drbd) may keep data on node2")
}
