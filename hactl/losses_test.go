package hactl_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
	"pveha/internal/ha"
)

// From the files of guests and storages to the answers of simulate and doctor.

// soundSite returns a site about which doctor has no warning. nodeN has the addresses 192.0.2.N and 2001:db8::N.
func soundSite(t *testing.T) *site {
	s := newSite(t)
	s.files["corosync.conf"] = "nodelist {\n"
	for i, node := range siteNodes {
		s.files["corosync.conf"] += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nring0_addr: 192.0.2.%[2]d\nring1_addr: 2001:db8::%[2]d\n}\n", node, i+1)
	}
	s.files["corosync.conf"] += "}\n"
	return s
}

// storages replaces storage.cfg. All its storages are active.
func (s *site) storages(text string) {
	s.files["storage.cfg"] = text
	for _, header := range regexp.MustCompile(`(?m)^\w+: (\S+)`).FindAllStringSubmatch("dir: local\n"+text, -1) {
		for _, node := range siteNodes {
			s.usage += fmt.Sprintf("pve-storage-9.0/%s/%s:%d:100:1\n", node, header[1], s.now.Unix())
		}
	}
}

// uses lets pvestatd report how many GiB of memory a guest uses.
func (s *site) uses(id string, gibibytes int) {
	row := fmt.Sprintf("pve-vm-9.0/%s:100:name:running:0:%d", id, s.now.Unix())
	s.usage = regexp.MustCompile(row+".*").ReplaceAllString(s.usage, fmt.Sprintf("%s:2:0.1:0:%d", row, gibibytes<<30))
}

// diagnosis returns the report of doctor, whose exit status has to agree with it.
func (s *site) diagnosis() (r doctor.Report) {
	out, exit := s.run("doctor --json")
	require.NoError(s.t, json.Unmarshal([]byte(out), &r), out)
	require.Equal(s.t, r.Result == doctor.Healthy, exit == 0, out)
	return r
}

func (s *site) finding(check string) *doctor.Finding {
	all := s.diagnosis().Findings
	if i := slices.IndexFunc(all, func(f doctor.Finding) bool { return f.Check == check }); i >= 0 {
		return &all[i]
	}
	return nil
}

func (s *site) requireHealthy() {
	s.t.Helper()
	r := s.diagnosis()
	require.Equal(s.t, doctor.Healthy, r.Result, r.Findings)
}

const vm100 = "nodes/node3/qemu-server/100.conf"

func strictRule(nodes string) string {
	return "node-affinity: pin\n\tresources vm:100\n\tstrict 1\n\tnodes " + nodes + "\n"
}

func cephConf(monitors string) string { return "[global]\n\tmon_host = " + monitors + "\n" }

func TestLosses(t *testing.T) {
	t.Run("who follows an advice about a loss is rid of it", func(t *testing.T) {
		const rules, jobs = "ha/rules.cfg", "replication.cfg"
		const job, onCeph, onThin, onTank = "local: 100-0\n\ttarget node1\n", "scsi0: ceph:a", "scsi0: thin:a", "scsi0: tank:a"
		const nas = "nfs: nas\n\tserver "
		type files map[string]string
		for _, c := range []struct {
			check, advice string
			harm, repair  files
			perlMaster    bool
		}{
			{check: "cannot-start", advice: "give the other nodes what it needs", harm: files{vm100: onTank}, repair: files{jobs: job}},
			{check: "cannot-start", advice: "with a strict rule", harm: files{vm100: onThin}, repair: files{rules: strictRule("node3")}},
			{check: "cannot-start", advice: "with a strict rule", harm: files{vm100: "scsi0: nas:a"}, repair: files{rules: strictRule("node2,node3")}, perlMaster: true},
			{
				check: "start-detour", advice: "with a strict rule", perlMaster: true,
				harm: files{vm100: "net0: virtio,bridge=vmbr1"}, repair: files{rules: strictRule("node2,node3")},
			},
			{
				check: "start-at-risk", advice: "Correct what is named",
				harm: files{jobs: job, vm100: onTank + "\nunused0: thin:b"}, repair: files{vm100: onTank},
			},
			{
				check: "start-at-risk", advice: "Correct what is named",
				harm: files{jobs: job, vm100: onTank + "\nscsi1: /dev/sdb,shared=1"}, repair: files{vm100: onTank + "\nscsi1: /dev/sdb,shared=1,replicate=0"},
			},
			{check: "start-at-risk", advice: "Correct what is named", harm: files{jobs: job + "\tdisable\n", vm100: onTank}, repair: files{jobs: job}},
			{
				check: "storage-lost", advice: "from outside the cluster",
				harm: files{vm100: "scsi0: nas:a", "storage.cfg": nas + "node2"}, repair: files{"storage.cfg": nas + "192.0.2.9"},
			},
			{
				check: "storage-lost", advice: "move the disks to another",
				harm: files{vm100: "scsi0: nas:a", "storage.cfg": "rbd: ceph\n\n" + nas + "node2"}, repair: files{vm100: onCeph},
			},
			{
				check: "storage-lost", advice: "three monitors",
				harm: files{"ceph.conf": cephConf("192.0.2.1 192.0.2.2")}, repair: files{"ceph.conf": cephConf("192.0.2.1 192.0.2.2 192.0.2.3")},
			},
			{check: "cannot-move", advice: "the CD image", harm: files{vm100: "ide0: local:iso/a.iso,media=cdrom"}, repair: files{vm100: "ide0: none,media=cdrom"}},
			{
				check: "cannot-move", advice: "the snapshot",
				harm: files{vm100: onCeph + "\n[old]\nide0: local:iso/a.iso,media=cdrom"}, repair: files{vm100: onCeph},
			},
			{check: "not-survived", advice: "allow one more", harm: files{rules: strictRule("node3")}, repair: files{rules: strictRule("node1,node3")}},
			{
				check: "bound", advice: "give another node what it needs, and allow that",
				harm: files{vm100: onTank, rules: strictRule("node3")}, repair: files{jobs: job, rules: strictRule("node1,node3")},
			},
			{check: "replica", advice: "to shared storage", harm: files{jobs: job, vm100: onTank}, repair: files{vm100: onCeph}},
		} {
			s := soundSite(t)
			s.storages(s.files["storage.cfg"])
			s.service("vm:100", "node3", onCeph)
			s.lrms["node2"].Bridges = []string{"vmbr1"}
			if c.perlMaster {
				s.status.Proofs = nil
			}
			for name, text := range c.harm {
				s.files[name] = text
			}
			f := s.finding(c.check)
			require.NotNil(t, f, "%v: %v", c, s.diagnosis())
			require.Contains(t, f.Advice, c.advice)
			require.Equal(t, []ha.SID{"vm:100"}, f.SIDs)
			for name, text := range c.repair {
				s.files[name] = text
			}
			require.Nil(t, s.finding(c.check), c)
			s.requireHealthy()
		}
	})

	t.Run("bound guest is a note only if no other node could start it", func(t *testing.T) {
		for config, want := range map[string]string{"scsi0: thin:a": "bound", "scsi0: nas:a": "not-survived", "hostpci0: 01:00": "not-survived"} {
			s := soundSite(t)
			s.service("vm:100", "node3", config)
			s.files["ha/rules.cfg"] = strictRule("node3")
			require.NotNil(t, s.finding(want), config)
			require.Equal(t, want == "bound", s.diagnosis().Result == doctor.Healthy, config)
			s.says(1, "simulate --each", "node3: NOT survived")
		}
	})

	t.Run("storage goes with the node that serves it", func(t *testing.T) {
		for section, fatal := range map[string]string{
			"nfs: s\n\tserver 192.0.2.2":                                       "node2",
			"nfs: s\n\tserver 2001:db8::2":                                     "node2",
			"cifs: s\n\tserver NODE2.example.org":                              "node2",
			"iscsi: s\n\tportal 192.0.2.1:3260":                                "node1",
			"zfs: s\n\tportal [2001:db8::3]:3260":                              "node3",
			"lvm: s\n\tshared\n\tbase lun:0.0.0\n\niscsi: lun\n\tportal node1": "node1",
			"rbd: s\n\tmonhost 192.0.2.1;192.0.2.3":                            "node1 or node3",
			"rbd: s\n\tmonhost 192.0.2.7 192.0.2.8 192.0.2.9":                  "",
			"nfs: s\n\tserver 192.0.2.22":                                      "",
			"nfs: s\n\tserver node22\n\nnfs: backups\n\tserver node2":          "",
		} {
			s := soundSite(t)
			s.storages(section + "\n")
			s.service("vm:100", "node3", "scsi0: s:a")
			if fatal == "" {
				s.says(0, "simulate --each", "would survive the loss of any one node")
				s.requireHealthy()
				continue
			}
			s.says(1, "simulate --each", "vm:100: loses storage 's'", "would not survive the loss of "+fatal+".")
			require.NotNil(t, s.finding("storage-lost"), section)
		}
	})

	t.Run("storage that has enough servers may still keep its data on one node", func(t *testing.T) {
		for _, section := range []string{"rbd: s\n\tmonhost 192.0.2.1 192.0.2.2 192.0.2.9", "glusterfs: s\n\tserver node1\n\tserver2 node2"} {
			s := soundSite(t)
			s.storages(section + "\n")
			s.service("vm:100", "node3", "scsi0: s:a")
			s.says(0, "simulate --each", "its redundancy is not examined", "No loss of one node is known to do harm. Not checked")
			require.Nil(t, s.finding("storage-lost"), section)
		}
	})

	t.Run("what a migration refuses keeps a node from being emptied", func(t *testing.T) {
		for _, c := range []struct {
			sid         ha.SID
			config, why string
		}{
			{"vm:100", "ide0: local:iso/a.iso,media=cdrom", "the local CD image of ide0"},
			{"vm:100", "[old]\nide0: local:iso/a.iso,media=cdrom", "ide0 in snapshot 'old'"},
			{"vm:100", "scsi0: tank:vm-100-disk-0\n[old]\nscsi0: tank:vm-100-disk-0", "has a snapshot, and is not replicated"},
			{"vm:100", "scsi0: tank:base-900-disk-0/vm-100-disk-0", "a linked clone"},
			{"ct:100", "rootfs: thin:vm-100-disk-0\n[old]\nrootfs: thin:vm-100-disk-0", "cannot copy its snapshots"},
			{"vm:100", "scsi0: ceph:vm-100-disk-0\n[old]\nscsi0: ceph:vm-100-disk-0", ""},
			{"vm:100", "scsi0: ceph:vm-100-disk-0\nusb0: host=10c4:ea60", ""},
		} {
			s := soundSite(t)
			s.storages(s.files["storage.cfg"])
			s.service(c.sid, "node3", c.config)
			if c.why == "" {
				s.says(0, "simulate --maintenance node3", "no problem is known")
				s.requireHealthy()
				continue
			}
			s.says(1, "simulate --maintenance node3", string(c.sid)+": cannot move", c.why)
			require.Equal(t, doctor.Warning, s.diagnosis().Result, c.config)
		}
	})

	t.Run("mapped device may be taken", func(t *testing.T) {
		const gpu = "hostpci0: mapping=gpu"
		for _, c := range []struct {
			holder, more string
			taken        bool
		}{
			{gpu, "", true},
			{"hostpci0: 00:02", "", true},
			{"hostpci0: 00:03.0", "", false},
			{gpu, "\tmap node=node2,path=0000:01:00.0\n", false},
			{gpu + ",mdev=i915-GVTg_V5_4", "\tmdev 1\n", false},
		} {
			s := soundSite(t)
			s.files["mapping/pci.cfg"] = "gpu\n\tmap node=node2,path=0000:00:02.0\n\tmap node=node3,path=0000:00:02.0\n" + c.more
			s.service("vm:100", "node3", gpu)
			s.guest("vm:101", "node2", c.holder)
			if c.taken {
				s.says(1, failNode3, "vm:100: cannot start on node2", "it is used by vm:101")
			} else {
				s.says(0, failNode3, "vm:100 node3 node2 started")
			}
		}
	})

	t.Run("bad line of storages hides no warning", func(t *testing.T) {
		for text, line := range map[string]string{
			"nfs nas\n\nlvmthin: thin\n":                     "storage.cfg:1:",
			"lvmthin: thin\n\nnfs: nas\nserver 192.0.2.9\n":  "storage.cfg:4:",
			"dir: local\r\n\r\nlvmthin: thin\r\n":            "storage.cfg:3:",
			"\ufeffnfs: nas\n\nlvmthin: thin":                "storage.cfg:1:",
			"lvmthin: thin\n\nnfs: nas\n\tcontent vm-disk\n": "storage.cfg:4:",
		} {
			s := soundSite(t)
			s.service("vm:100", "node3", "scsi0: thin:a")
			s.files["storage.cfg"] = text
			require.NotNil(t, s.finding("cannot-start"), text)
			out, exit := s.run("lint")
			if strings.Contains(text, "vm-disk") { // a newer release may have that content type
				require.Zero(t, exit)
			} else {
				require.Equal(t, 1, exit)
			}
			require.Contains(t, out, line)
		}
	})

	t.Run("what is not known stands in the last line", func(t *testing.T) {
		s := soundSite(t)
		s.service("vm:100", "node3", "teleport: 1")
		out, exit := s.run("doctor")
		require.Zero(t, exit)
		require.Regexp(t, `\n\nhealthy: .*; not checked: whether vm:100 would start on another node; 1 line that 'ha-manager lint' names\n$`, out)
		for _, call := range []string{"simulate --each", failNode3, "simulate --maintenance node3"} {
			require.Regexp(t, `Not checked: whether vm:100 would start\.$`, s.call(0, call))
		}
		s.files[vm100], s.files["replication.cfg"] = "scsi0: tank:a", "local: 100-0\n\ttarget node1\n"
		s.says(0, "simulate --each", "Not checked: whether the replication of vm:100 works")
	})

	t.Run("sound cluster of many storages raises no alarm", func(t *testing.T) {
		archive, err := txtar.ParseFile("testdata/many-storages.txtar")
		require.NoError(t, err)
		s := soundSite(t)
		for _, f := range archive.Files {
			if words := strings.Split(f.Name, "/"); words[0] == "nodes" {
				kind := map[string]string{"lxc": "ct:", "qemu-server": "vm:"}[words[2]]
				s.service(ha.SID(kind+strings.TrimSuffix(path.Base(f.Name), ".conf")), words[1], "")
			}
			s.files[f.Name] = string(f.Data)
		}
		for _, content := range []string{"images,rootdir", "vm-vol,vm-state,ct-vol"} { // as up to Proxmox VE 9.2, and since
			s.storages(strings.ReplaceAll(s.files["storage.cfg"], "images,rootdir", content))
			s.requireHealthy()
			s.says(0, "simulate --each", "node1: survived, with 3 recovered")
			for _, node := range siteNodes {
				s.says(0, "simulate --maintenance "+node, "no problem is known")
			}
			require.Empty(t, s.call(0, "lint"))
		}
	})

	t.Run("link that no node has does not spoil predictions", func(t *testing.T) {
		s := soundSite(t)
		s.service("vm:100", "node2", "net0: virtio,bridge=vmbr0\nscsi0: ceph:vm-100-disk-0")
		for _, lrm := range s.lrms {
			lrm.Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: "it is down"}}
		}
		s.says(1, "simulate --each", "Resources are down already. What runs now would survive")
		s.files["ha/go-risks.cfg"] = "#since-0.20 no-link node2/vmbr0 Internal.\n"
		s.says(0, "simulate --each", "The cluster would survive the loss of any one node.")
	})

	t.Run("dry run does not start a template", func(t *testing.T) {
		s := soundSite(t)
		s.service("vm:100", "node2", "template: 1\nscsi0: ceph:base-100-disk-0")
		delete(s.status.ServiceStatus, "vm:100")
		s.files["ha/resources.cfg"] = ""
		s.says(1, "add vm:100 --state started --dry-run", "cannot start on node2: it is a template")
		s.call(0, "add vm:100 --state stopped --dry-run")
	})

	t.Run("limits of move after are reported in advance", func(t *testing.T) {
		const limit = "vm:100 cannot be moved after the loss of storage 'ceph'"
		s := soundSite(t)
		s.service("vm:100", "node2", "scsi0: ceph:vm-100-disk-0\ntpmstate0: ceph:vm-100-disk-1")
		s.service("vm:101", "node2", "scsi0: ceph:vm-101-disk-0")
		s.lrms["node2"].Conditions.Storages = map[string]ha.Condition{"ceph": {Fault: "it hangs"}}
		require.Contains(t, s.finding("storage-failed").Advice, "'move-after' would move vm:101 automatically")

		s.says(0, "policy add health follow --all --move-after 30 --dry-run", limit)
		s.files["ha/go-policies.cfg"] = "health: follow\n\tall 1\n\tmove-after 30\n"
		s.says(0, "explain vm:100", limit)
		require.NotContains(t, s.call(0, "explain vm:101"), "cannot be moved")
		require.Equal(t, []ha.SID{"vm:100"}, s.finding("move-after-limited").SIDs)
		require.NotContains(t, s.finding("storage-failed").Advice, "move-after")
	})
}

func TestMemoryCountsAsItIsUsed(t *testing.T) {
	s := soundSite(t)
	s.service("ct:200", "node3", "memory: 20480")
	require.Contains(t, s.finding("no-memory").Advice, "give the guests less", "nothing is known but the limit")
	s.memory["200"]["memory"] = "8192"
	s.requireHealthy()

	s.memory["200"]["memory"] = "20480"
	s.uses("200", 3)
	s.requireHealthy()
	s.says(0, failNode3, "0.0 GiB -> 3.0 GiB of 16.0 GiB", "may use up to 20.0 GiB")

	row := fmt.Sprintf(":100::%d:0.1", s.now.Unix())
	s.usage = strings.ReplaceAll(s.usage, row, fmt.Sprintf("%s:8:0:0:%d:%d", row, 16<<30, 14<<30))
	s.says(1, failNode3, "node1 would need 17.0 GiB of memory, and has 16.0 GiB")
}

func TestMoreCoresThanTheNodeHasAreOnlyANote(t *testing.T) {
	s := soundSite(t)
	s.service("ct:200", "node3", "memory: 512")
	s.memory["200"]["cores"] = "12"
	s.says(0, "simulate --maintenance node3", "no problem is known", "would have 12 cores, and the node has 8")
	s.says(0, failNode3, "the recovery would be over", "would have 12 cores")
}

func TestSimulateAsksWhetherTheQDeviceVotes(t *testing.T) {
	s, root, flags := soundSite(t), t.TempDir(), "Quorate Qdevice"
	s.service("vm:100", "node3", "")
	s.files["corosync.conf"] += "quorum {\ndevice {\nmodel: net\nnet {\nalgorithm: lms\n}\n}\n}\n"
	require.NoError(t, os.MkdirAll(root+"/usr/sbin", 0o755))
	require.NoError(t, os.WriteFile(root+"/usr/sbin/corosync-quorumtool", nil, 0o600))
	s.machine = func(context.Context) *doctor.Machine {
		return &doctor.Machine{Root: root, Run: func(string, ...string) (string, error) { return "Flags: " + flags + "\n", nil }}
	}
	s.says(0, "simulate --each", "would survive")
	flags = "Quorate"
	s.says(1, "simulate --each", "as the QDevice does not vote", "would not survive")
}

func TestPredictionsKnowTheStateOfReplicas(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node2", "scsi0: tank:vm-100-disk-0")
	s.files["replication.cfg"] = "local: 100-0\n\ttarget node1\n\nlocal: 100-1\n\ttarget node3\n"
	now := ha.Epoch(s.now.Unix())
	jobs := map[string]ha.Replica{"node1": {LastSync: now - 800}, "node3": {LastSync: now - 120}}
	s.lrms["node2"].Conditions.Replicas = map[string]map[string]ha.Replica{"100": jobs}
	s.requireHealthy()
	s.says(0, "simulate --fail node2", "on node3 it starts from its replica on storage 'tank', which is 120 s old")
	require.NotContains(t, s.call(0, "simulate --each"), "whether the replication")

	for node := range jobs {
		jobs[node] = ha.Replica{Failures: 99, Error: "out of space", LastSync: now - 24*86400}
	}
	s.says(1, "simulate --fail node2", "its replica there is 24 days old: the replication job 100-0 fails (out of space)")
	s.says(1, "simulate --maintenance node2", "a migration begins with the replication job 100-0, which fails")
}

func TestPredictionsKnowTheFaultsOfLinksAndStorages(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node2", "net0: virtio,bridge=vmbr0\nscsi0: ceph:vm-100-disk-0")
	down := map[string]ha.Condition{"vmbr0": {Fault: "it is down"}}
	s.lrms["node1"].Conditions.Links = down
	s.says(0, "simulate --fail node2", "vm:100 node2 node3")
	s.lrms["node3"].Conditions.Links = down
	s.says(1, "simulate --fail node2", "may not survive on node1: bridge 'vmbr0' has no link")

	s.usage = strings.ReplaceAll(s.usage, ":100:1\n", ":100:100\n")
	s.says(0, "simulate --fail node1", "has a fault already", "on node2 storage 'ceph' is full")
	verdict, exit := s.run("status --check")
	require.Equal(t, 1, exit)
	require.Contains(t, verdict, "on node2 storage 'ceph' is full")
	require.NotNil(t, s.finding("storage-full"))
	s.lrms["node2"].Conditions.Storages = map[string]ha.Condition{"ceph": {Fault: "it hangs"}}
	s.says(1, "simulate --fail node1", "resources are down already", "on node2 storage 'ceph' has failed (it hangs)")
}

func TestPredictionsKnowTheFaultsOfGuestsAndStandbyNodes(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node2", "net0: virtio,bridge=vmbr0\nscsi0: ceph:vm-100-disk-0")
	s.lrms["node1"].Conditions.Storages = map[string]ha.Condition{"ceph": {Fault: "it hangs"}}
	s.says(0, "simulate --each", "has a fault already")
	s.says(0, "simulate --fail node3", "vm:100: would not work on node1, where storage 'ceph' has failed")

	s.usage += fmt.Sprintf("pve-vm-9.0/100:9000:name:io-error:0:%d\n", s.lrms["node2"].Timestamp)
	s.says(1, "simulate --fail node3", "down already", "on node2 QEMU is in the state 'io-error'")
	s.says(0, "explain vm:100", "on node2 QEMU is in the state 'io-error'", "on node1 storage 'ceph' has failed")
	require.Regexp(t, `"critical": ?true`, s.call(0, "explain vm:100 --json"))
}
