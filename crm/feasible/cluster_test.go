package feasible_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

const now = 1_790_000_000

// cluster is a Source. Its files and values have the forms of pve-storage 9.1.7, pve-guest-common
// 6.0.2, pve-network 1.3.0 and pve-manager 9.2.11.
type cluster struct {
	files, published map[string]string
	rows             map[string][]string
	lrms             map[string]*ha.LRMStatus
	reads            map[string]int
}

const unreadable = "\x00unreadable"

func (c *cluster) Now() ha.Epoch { return now }

func (c *cluster) Read(name string) ([]byte, error) {
	c.reads[name]++
	switch text, there := c.files[name]; {
	case text == unreadable:
		return nil, errors.New("timeout")
	case there:
		return []byte(text), nil
	}
	return nil, nil
}

func (c *cluster) Published(node, key string) ([]byte, error) {
	if value, there := c.published[node+"/"+key]; there {
		return []byte(value), nil
	}
	return nil, fs.ErrNotExist
}

func (c *cluster) UsageRows() (map[string][]string, error) { return c.rows, nil }

func (c *cluster) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if lrm := c.lrms[node]; lrm != nil {
		return lrm, nil
	}
	return &ha.LRMStatus{Timestamp: now}, nil
}

func ago(seconds int) string { return strconv.Itoa(now - seconds) }

const storages = `dir: local
	path /var/lib/vz
	content iso,snippets,images
	nodes node1

lvmthin: local-lvm
	thinpool data

# two nodes have ZFS
zfspool: tank
	content images,rootdir
	nodes node1,node2

lvm: san
	shared
	base portal:0.0.0.scsi-36

iscsi: portal
	nodes node1,node2

RBD: ceph
	pool vms

nfs: isos
	content iso

nfs: old
	disable

acme: plugin
	server 192.0.2.9

acme: marked
	shared 1
`

// lab has three nodes. node3 has no ZFS, no SAN, no GPU, no second bridge, and few and old CPUs.
func lab() *cluster {
	c := &cluster{
		files: map[string]string{
			"storage.cfg":     storages,
			"replication.cfg": "local: 100-0\n\ttarget node2\n\tsource node1\n\tschedule */5\n\nlocal: 1000-0\n\ttarget node3\n",
			"mapping/pci.cfg": "gpu\n\tmap id=10de:2236,node=node1,path=0000:41:00.0\n\tmap id=10de:2236,node=node2,path=0000:81:00.0;0000:82:00.0\n\n" +
				"vgpu\n\tlive-migration-capable 1\n\tmap node=node1\n\tmap node=node2\n",
			"mapping/usb.cfg":       "dongle\n\tmap id=0529:0001,node=node1,path=1-2\n",
			"mapping/directory.cfg": "share\n\tmap node=node1,path=/srv/share\n\tmap node=node2,path=/srv\n",
			"sdn/.running-config": `{"version":3,"vnets":{"ids":{"vnet7":{"type":"vnet","zone":"z1"},"vnet8":{"zone":"z2"}}},` +
				`"zones":{"ids":{"z1":{"type":"vlan","nodes":{"node1":1,"node2":1}},"z2":{"type":"simple"}}}}`,
		},
		published: map[string]string{
			"node1/static-info": `{"cpus":16,"memory":68719476736}`, "node2/static-info": `{"cpus":"16"}`, "node3/static-info": `{"cpus":4}`,
			"node1/cpuflags-kvm": "aes avx2 sse2", "node2/cpuflags-kvm": "sse2 avx512f avx2 aes", "node3/cpuflags-kvm": "aes sse2",
		},
		rows: map[string][]string{}, reads: map[string]int{},
		lrms: map[string]*ha.LRMStatus{
			"node1": {Timestamp: now, Bridges: []string{"vmbr0", "vmbr1", "vnet7", "vnet8"}},
			"node2": {Timestamp: now - 20, Bridges: []string{"vmbr0", "vmbr1", "vnet7"}},
			"node3": {Timestamp: now, Bridges: []string{"vmbr0"}},
		},
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		c.rows["pve-node-9.0/"+node] = []string{"86400", "", ago(3), "0.5", "16"}
		for id := range strings.FieldsSeq("local local-lvm tank san portal ceph isos plugin marked") {
			c.rows["pve-storage-9.0/"+node+"/"+id] = []string{ago(12), "1000", "10"}
		}
	}
	return c
}

func (c *cluster) ask(sid ha.SID, config, to string, way feasible.Way) feasible.Answer {
	c.files["nodes/node1/qemu-server/100.conf"], c.files["nodes/node1/lxc/100.conf"] = config, config
	return feasible.New(c).Ask(feasible.Question{SID: sid, From: "node1", To: to, Way: way})
}

func short(a feasible.Answer) string {
	return strings.TrimSuffix(string(a.Verdict)+": "+strings.Join(a.Why(), "; "), ": ")
}

// Each row has a configuration, and the first letter of the verdict for: its own node; a recovery to
// node2 and node3; a relocation to both; a migration to both. Then follows the first reason that is given.
func TestSettings(t *testing.T) {
	for sid, rows := range map[ha.SID][][3]string{
		"vm:100": {
			{"name: db\nmemory: 2048\nscsi0: ceph:vm-100-disk-0,size=32G\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nide2: none,media=cdrom", "y yy yy yy", ""},
			{"scsi0: size=32G,file=local-lvm:vm-100-disk-0", "y nn yy yy", "its disk on storage 'local-lvm' is local, and has no replica"},
			{"scsi0: vm-100-disk-0.raw", "u uu uu uu", "its next start fails or lacks scsi0"},
			{"scsi0: gone:a,size=32G # system", "u uu uu uu", "its next start fails or lacks scsi0"},
			{" scsi0: gone:a", "u uu uu uu", "its next start fails or lacks scsi0"},
			{"SCSI0 gone:a", "u uu uu uu", "its next start fails or lacks scsi0"},
			{"net0: virtio, bridge=vmbr9", "u uu uu uu", "its next start fails or lacks net0"},
			{"scsi0: ceph:a\nscsi0: gone:a,discrad=on", "y yy yy yy", ""},
			{"unused0: gone:a # old\nide2: none,media=cdorm", "y yy yy yy", ""},
			{"scsi0: ceph:a,turbo=1", "y uu uu uu", "Proxmox VE may not read its setting 'scsi0': the option 'turbo' is not known"},
			{"scsi0: gone:a,turbo=1", "n nn nn nn", "storage 'gone' does not exist"},
			{"cores: 1\rscsi0: ceph:a", "u uu uu uu", "line 1 of its configuration is not understood"},
			{"ide2: local-lvm:vm-100-disk-1,media=cdrom", "y nn nn nn", "has no replica: ide2 is a CD drive"},
			{"scsi0: tank:vm-100-disk-0\nide2: tank:vm-100-disk-1,media=cdrom", "y nn nn nn", "has no replica: ide2 is a CD drive"},
			{"ide2: ceph:vm-100-disk-1,media=cdrom", "y yy yy yy", ""},
			{"ide2: local:iso/vm-100-tools.iso,media=cdrom", "y uu nn nn", "may be missing there"},
			{"ide2: local:iso/cloudinit.iso,media=cdrom", "y uu nn nn", "may be missing there"},
			{"virtio15: tank:vm-100-disk-0", "y yn yn yn", "it starts from its replica on storage 'tank'"},
			{"virtio2: tank:vm-100-disk-3,replicate=0", "y nn yn yn", "has no replica"},
			{"efidisk0: san:vm-100-disk-1,efitype=4m", "y yn yn yn", "storage 'portal' is not enabled there"},
			{"tpmstate0: old:vm-100-disk-2,version=v2.0", "n nn nn nn", "storage 'old' is disabled"},
			{"sata0: gone:vm-100-disk-2", "n nn nn nn", "storage 'gone' does not exist"},
			{"scsi0: isos:100/vm-100-disk-0.raw", "n nn nn nn", "storage 'isos' does not allow the content 'images'"},
			{"scsi0: plugin:vm-100-disk-0", "y uu uu uu", "storage 'plugin' is of type 'acme'"},
			{"scsi0: marked:vm-100-disk-0", "y yy yy yy", ""},
			{"scsi1: /dev/disk/by-id/wwn-0x5000,shared=1", "y yy yy yy", ""},
			{"scsi1: /dev/sdb", "y uu nn nn", "/dev/sdb of scsi1 is a path of its own node"},
			{"ide2: cdrom,media=cdrom", "y uu nn nn", "a path of its own node"},
			{"ide2: local:iso/setup.iso,media=cdrom", "y uu nn nn", "local:iso/setup.iso may be missing there"},
			{"cdrom: isos:iso/setup.iso", "y yy yy yy", ""},
			{"ide0: tank:vm-100-cloudinit,media=cdrom", "y yn yn yn", "storage 'tank' is not enabled there"},
			{"ide0: local:100/vm-100-cloudinit.qcow2,media=cdrom", "y yy yy yy", ""},
			{"unused0: tank:vm-100-disk-9", "y yy yn yn", "storage 'tank' is not enabled there"},
			{"vmstate: local-lvm:vm-100-state-suspend", "y nn yy yy", "has no replica"},
			{"hookscript: local:snippets/hook.pl", "y uu uu uu", "may be missing there"},
			{"hookscript: old:snippets/hook.pl", "u uu uu uu", "its hook script may be missing: storage 'old' is disabled"},
			{"ide0: ceph:vm-100-cloudinit\ncicustom: user=isos:snippets/a.yml,meta=old:snippets/b.yml", "n nn nn yy", "storage 'old' is disabled"},
			{"cicustom: meta=old:snippets/b.yml", "y yy yy yy", ""},
			{"ide2: ceph:iso/setup.iso,media=cdrom\nide3: tank:iso/setup.iso,media=cdrom", "n nn nn nn", "storage 'tank' does not allow the content 'iso'"},
			{"scsi0: size=1G", "u uu uu uu", "its next start fails or lacks scsi0"},

			{"hostpci0: mapping=gpu,pcie=1", "y yn yn nn", "the pci mapping 'gpu' has no entry there"},
			{"hostpci0: mapping=vgpu", "y yn yn yn", "has no entry there"},
			{"hostpci0: mapping=none", "n nn nn nn", "the pci mapping 'none' does not exist"},
			{"hostpci1: 0000:01:00.0,pcie=1", "y uu uu nn", "hostpci1 (0000:01:00.0) is a device of its own node"},
			{"usb0: mapping=dongle", "y nn nn nn", "the usb mapping 'dongle' has no entry there"},
			{"usb0: host=046d:c52b", "y uu uu uu", "usb0 (046d:c52b)"},
			{"usb0: spice\nusb1: host=spice,usb3=1\nserial0: socket", "y yy yy yy", ""},
			{"serial0: /dev/ttyS0", "y uu uu uu", "serial0 (/dev/ttyS0)"},
			{"parallel0: /dev/parport0", "y uu uu uu", "parallel0 (/dev/parport0)"},
			{"usb1: 1-2.3,usb3=1", "y uu uu uu", "usb1 (1-2.3)"},
			{"virtiofs0: share,cache=auto", "y yn yn nn", "the directory mapping 'share' has no entry there"},

			{"net0: virtio=BC:24:11:00:00:01,bridge=vmbr1,tag=5", "y yn yn yn", "there is no bridge 'vmbr1'"},
			{"net0: virtio,bridge=vnet7", "y yn yn yn", "zone 'z1' of vnet 'vnet7' does not include that node"},
			{"net0: virtio,bridge=vnet8", "y nn nn nn", "there is no bridge 'vnet8'"},
			{"net0: virtio=BC:24:11:00:00:01", "y yy yy yy", ""},

			{"sockets: 2\ncores: 2", "y yy yy yy", ""},
			{"sockets: 2\ncores: 4\nvcpus: 2", "y yn yn yn", "it has 8 CPUs, and that node only 4"},
			{"cores: 64 # was 4", "y yy yy yy", ""}, // it starts with one
			{"cores: 99999999", "u uu uu uu", "the number of its CPUs is not understood"},
			{"cpu: host", "y yy yy yu", "its CPU type is 'host', and the CPU there lacks avx2"},
			{"cpu: x86-64-v2-AES", "y yy yy yy", ""},
			{"cpu: cputype=Skylake-Server", "y yu yu yu", "its CPU type 'Skylake-Server'"},
			{"cpu: kvm64,flags=+avx2", "y yu yu yu", "may need a flag"},

			{"args: -device pvpanic", "y uu uu uu", "its setting 'args' may need something of the node"},
			{"numa0: cpus=0-3,hostnodes=1", "y uu uu uu", "its setting 'numa0'"},
			{"teleport0: on", "y uu uu uu", "its setting 'teleport0'"},
			{"#scsi0: gone:a\n\nwhat is this", "u uu uu uu", "line 3 of its configuration is not understood"},
			{"usb0: mapping=dongle\n\n[PENDING]\ndelete: !usb0\n", "y yy yy nn", "the usb mapping 'dongle' has no entry there"},
			{"net0: virtio,bridge=vmbr0\n[special:cloudinit]\nscsi0: gone:a\n[Pending]\nnet0: virtio,bridge=vmbr1", "y yn yn yy", "bridge 'vmbr1'"},
			{"cores: 1\n\n[before]\nscsi0: gone:a\nvmstate: gone:b", "y yy nn nn", "storage 'gone' does not exist"},
			{"scsi0: ceph:vm-100-disk-0\n\n[before]\nscsi0: ceph:vm-100-disk-0\nvmstate: ceph:vm-100-state-before", "y yy yy yy", ""},
			{"scsi0: tank:vm-100-disk-0\n\n[before]\nscsi0: tank:vm-100-disk-0", "y yn yn yn", "it starts from its replica"},
			{"scsi0: local:100/vm-100-disk-0.qcow2\n\n[before]\nscsi0: local:100/vm-100-disk-0.qcow2", "y nn yy nn", "has no replica"},
			{"scsi0: ceph:base-900-disk-0/vm-100-disk-0", "y yy yy yy", ""},
			{"scsi0: tank:vm-100-disk-0\nunused0: local-lvm:vm-100-disk-1", "y un nn nn", "the replication job 100-0 cannot run, as unused0 is on the local storage"},
			{"scsi0: tank:vm-100-disk-0\r\nnet0: virtio,bridge=vmbr0\r\n", "y yn yn yn", "it starts from its replica"},
		},
		"ct:100": {
			{"arch: amd64\ncores: 64\nrootfs: ceph:vm-100-disk-0,size=8G\nnet0: name=eth0,bridge=vmbr0,ip=dhcp", "y yy yy yy", ""},
			{"rootfs: local-lvm:vm-100-disk-0,size=8G", "y nn yy yy", "has no replica"},
			{"mp0: mp=/data,volume=tank:subvol-100-disk-1", "y yn yn yn", "it starts from its replica"},
			{"mp1: /mnt/media,mp=/media,shared=1", "y yy yy yy", ""},
			{"rootfs: tank:subvol-100-disk-0\nmp1: /mnt/media,mp=/media,shared=1", "y un nn nn", "mp1 is the path /mnt/media, and lacks replicate=0"},
			{"rootfs: tank:subvol-100-disk-0\nmp1: /mnt/media,mp=/media,shared=1,replicate=0", "y yn yn yn", "it starts from its replica"},
			{"mp2: /dev/sdb1,mp=/raw", "y uu nn nn", "/dev/sdb1 of mp2"},
			{"mp2: /dev/sdb1,mp=/raw\n[pve:pending]\ndelete: mp2", "y yy yy yy", ""},
			{"dev0: /dev/dri/renderD128,gid=104", "y uu uu uu", "dev0 (/dev/dri/renderD128)"},
			{"rootfs: ceph:a\nrootfs: ceph:a,size=8 G", "u uu uu uu", "its next start fails or lacks rootfs"},
			{"mp0: gone:a", "u uu uu uu", "its next start fails or lacks mp0"},
			{"dev0: /dev/net/tun\ndev1: path=/dev/fuse,mode=0666", "y yy yy yy", ""},
			{"lxc.mount.entry = /dev/net dev/net none bind\nlxc.cgroup2.devices.allow: c 10:200 rwm", "y yy yy yy", ""},
			{"lxc.apparmor.profile: unconfined\nlxc.cap.drop:\nlxc.environment: A=b\nlxc.prlimit.nofile: 4096", "y yy yy yy", ""},
			{"lxc.mount.entry: tmpfs tmp tmpfs size=1G\nlxc.mount.entry: /dev/null proc/kcore none bind,relative", "y yy yy yy", ""},
			{"lxc.mount.entry: /dev/ttyUSB0 dev/ttyUSB0 none bind,optional,create=file", "y yy yy yy", ""},
			{"lxc.mount.entry: /srv srv none bind,optional\nlxc.mount.entry: /dev/fuse dev/fuse none bind", "y uu uu uu", "/srv of lxc.mount.entry is a path"},
			{"lxc.mount.entry: nas:/export mnt nfs ro", "y uu uu uu", "its setting 'lxc.mount.entry'"},
			{"lxc.idmap: u 0 100000 65536", "y yy yy yy", ""},
			{"lxc.idmap: u 1000 1000 1\nlxc.idmap: u 0 100000 1000", "y uu uu uu", "needs entries in /etc/subuid"},
			{"lxc.apparmor.profile: my-own", "y uu uu uu", "its setting 'lxc.apparmor.profile'"},
			{"lxc.hook.pre-start: /root/prepare", "y uu uu uu", "its setting 'lxc.hook.pre-start'"},
			{"lxc.cgroup2.cpuset.cpus: 12-15", "y uu uu uu", "its setting 'lxc.cgroup2.cpuset.cpus'"},
			{"lxc.net.1.link: eno2", "y uu uu uu", "its setting 'lxc.net.1.link'"},
			{"cores: 1\n[before]\nlxc.net.1.link: eno2", "y yy yy yy", ""},
		},
	} {
		for _, row := range rows {
			c := lab()
			if !strings.Contains(row[0], "tank:") { // a job could not run
				delete(c.files, "replication.cfg")
			}
			first := c.ask(sid, row[0], "node1", feasible.Recovery)
			got, said := string(first.Verdict[0]), first.Why()
			for _, way := range []feasible.Way{feasible.Recovery, feasible.Relocation, feasible.Migration} {
				got += " "
				for _, node := range []string{"node2", "node3"} {
					a := c.ask(sid, row[0], node, way)
					got, said = got+string(a.Verdict[0]), append(said, a.Why()...)
				}
			}
			assert.Equal(t, row[1], got, "%s: %q", row[0], said)
			assert.Contains(t, append(said, "")[0], row[2], row[0])
		}
	}
}

func TestClusterFacts(t *testing.T) {
	t.Run("what the cluster says", func(t *testing.T) {
		const disk, replicated, bridged = "scsi0: ceph:vm-100-disk-0", "scsi0: tank:vm-100-disk-0", "net0: virtio,bridge="
		const silent = "unknown: pvestatd does not report there which storage is active"
		file := func(name, text string) func(*cluster) { return func(c *cluster) { c.files[name] = text } }
		withoutKVM := func(c *cluster) { c.published["node2/cpuflags-kvm"], c.published["node2/cpuflags-tcg"] = "", "sse2" }
		upgrading := func(c *cluster) {
			c.published["node1/version-info"], c.published["node2/version-info"] = `{"release":"9.1"}`, `{"release":"9.0"}`
		}
		for name, test := range map[string]struct {
			config string
			change func(*cluster)
			want   string
		}{
			"the last line of an inactive storage stays": {
				disk, func(c *cluster) { c.rows["pve-storage-9.0/node2/ceph"][0] = ago(200) }, "no: storage 'ceph' is not active there",
			},
			"and then goes": {disk, func(c *cluster) { delete(c.rows, "pve-storage-9.0/node2/ceph") }, "no: storage 'ceph' is not active there"},
			"a node of release 8": {disk, func(c *cluster) {
				for key, row := range maps.Clone(c.rows) {
					delete(c.rows, key)
					c.rows[strings.NewReplacer("pve-node-9.0", "pve2-node", "pve-storage-9.0", "pve2-storage").Replace(key)] = row
				}
			}, "yes"},
			"a storage that hangs makes all lines old": {disk, func(c *cluster) {
				c.rows["pve-node-9.0/node2"][2], c.rows["pve-storage-9.0/node2/ceph"][0] = ago(100), ago(200)
			}, silent},
			"pvestatd has not come to the storages yet": {disk, func(c *cluster) {
				maps.DeleteFunc(c.rows, func(key string, _ []string) bool { return strings.Contains(key, "/node2/") })
			}, silent},
			"storage.cfg cannot be read": {disk, file("storage.cfg", unreadable), "unknown: storage.cfg cannot be read: timeout"},
			"Windows line ends": {
				disk, file("storage.cfg", strings.ReplaceAll(storages, "\n", "\r\n")), "unknown: Proxmox VE does not see the section 'ceph' in line 21 of storage.cfg",
			},
			"a byte-order mark": {
				disk, file("storage.cfg", "\ufeffrbd: ceph\n"), "unknown: Proxmox VE does not see the section 'ceph' in line 1 of storage.cfg",
			},
			"which spares the other sections": {disk, file("storage.cfg", "\ufeff"+storages), "yes"},
			"as a bad section does": {
				disk, file("storage.cfg", "nfs isos\n\tcontent iso\n\nrbd: ceph\n\tnodes node1\n"), "no: storage 'ceph' is not enabled there",
			},
			"a bad header of its own":  {disk, file("storage.cfg", "rbd ceph\n"), "unknown: line 1 of storage.cfg is not understood"},
			"a bad line of its own":    {disk, file("storage.cfg", "rbd: ceph\n\tdisable yes\n\tnodes node1\n"), "unknown: line 2 of storage.cfg is not understood"},
			"the first of a key twice": {disk, file("storage.cfg", "rbd: ceph\n\tnodes node2\n\tnodes node1\n"), "yes"},
			"not the last":             {disk, file("storage.cfg", "rbd: ceph\n\tnodes node1\n\tnodes node2\n"), "no: storage 'ceph' is not enabled there"},
			"a content type of 9.3":    {disk, file("storage.cfg", "rbd: ceph\n\tcontent vm-vol\n"), "yes"},
			"one for containers":       {disk, file("storage.cfg", "rbd: ceph\n\tcontent ct-vol,vm-state\n"), "no: storage 'ceph' does not allow the content 'images'"},
			"a storage type of 9.3":    {disk, file("storage.cfg", "nvmeof: ceph\n"), "yes"},
			"a later content type": {
				disk, file("storage.cfg", "rbd: ceph\n\tcontent vm-disk\n"), "unknown: storage 'ceph' has the content type 'vm-disk', which is not known",
			},
			"storages that were slow to answer": {disk, func(c *cluster) {
				for key, row := range c.rows {
					if strings.HasPrefix(key, "pve-storage") {
						row[0] = ago(250)
					}
				}
			}, "yes"},
			"a local that is marked as shared": {
				"scsi0: local:100/vm-100-disk-0.raw", file("storage.cfg", "dir: local\n\tshared 1\n"),
				"unknown: storage 'local' is marked as shared, but /var/lib/vz is a directory of each node",
			},
			"a node without KVM": {"", withoutKVM, "unknown: it needs KVM, and that node reports CPU flags only for emulation"},
			"a VM without it":    {"kvm: 0", withoutKVM, "yes"},
			"a machine version in a rolling upgrade": {
				"machine: pc-q35-10.1", upgrading, "unknown: that node has Proxmox VE 9.0, whose QEMU may be too old for its machine version",
			},
			"a machine without a version": {"machine: q35", upgrading, "yes"},
			"no line end at the end":      {disk, file("storage.cfg", "rbd: ceph\n  nodes node1"), "no: storage 'ceph' is not enabled there"},
			"local without a file":        {"ide0: local:vm-100-cloudinit", file("storage.cfg", ""), "yes"},
			"a job of another guest": {
				replicated, file("replication.cfg", "local: 1000-0\n\ttarget node2\n"), "no: its disk on storage 'tank' is local, and has no replica there",
			},
			"a disabled job": {
				replicated, file("replication.cfg", "local: 100-0\n\ttarget node2\n\tdisable 1\n"),
				"unknown: its replica there is old or missing: the replication job 100-0 is disabled",
			},
			"a job that removes the replica": {
				replicated, file("replication.cfg", "local: 100-0\n\ttarget node2\n\tremove_job full\n"),
				"no: its disk on storage 'tank' is local, and has no replica there",
			},
			"a job that has not been turned round yet": {
				replicated, file("replication.cfg", "local: 100-0\n\ttarget node1\n\tsource node2\n"),
				"yes: it starts from its replica on storage 'tank', if the job has run: later writes are lost",
			},
			"an LRM of the Perl stack": {
				bridged + "vmbr9", func(c *cluster) { delete(c.lrms, "node2") }, "unknown: the LRM there does not tell whether it has bridge 'vmbr9'",
			},
			"an LRM that has ended": {
				bridged + "vmbr9", func(c *cluster) { c.lrms["node2"].Timestamp -= 600 }, "unknown: the LRM there does not tell whether it has bridge 'vmbr9'",
			},
			"a zone that a Perl node has set up": {bridged + "vnet8", func(c *cluster) {
				delete(c.lrms, "node2")
				c.published["node2/sdn"] = `{"z2":{"status":"available"}}`
			}, "yes"},
			"nodes of a zone in a new form": {
				bridged + "vmbr0", file("sdn/.running-config", `{"zones":{"ids":{"z1":{"nodes":"node1"}}}}`), "unknown: sdn/.running-config is not understood",
			},
			"CPUs that are not published": {
				"cores: 2", func(c *cluster) { clear(c.published) }, "unknown: that node has not published the number of its CPUs",
			},
			"another architecture": {
				"cores: 2", func(c *cluster) { c.published["node2/static-info"] = `{"cpus":8,"host-arch":"aarch64"}` }, "unknown: that node has another architecture",
			},
			"a configuration that cannot be read": {unreadable, func(*cluster) {}, "unknown: its configuration cannot be read: timeout"},
			"no is worse than unknown":            {"args: -x\n" + bridged + "vmbr9", func(*cluster) {}, "no: there is no bridge 'vmbr9'"},
		} {
			c := lab()
			test.change(c)
			got, _, _ := strings.Cut(short(c.ask("vm:100", test.config, "node2", feasible.Recovery)), ": json")
			assert.Equal(t, test.want, got, name)
		}
	})

	t.Run("each file is read once", func(t *testing.T) {
		src := lab()
		c := feasible.New(src)
		for id := 100; id < 110; id++ {
			src.files[fmt.Sprintf("nodes/node1/qemu-server/%d.conf", id)] = "scsi0: tank:a\nhostpci0: mapping=gpu\nnet0: virtio,bridge=vnet7\nlock: backup"
			for _, node := range []string{"node2", "node3"} {
				c.Ask(feasible.Question{SID: ha.SID(fmt.Sprint("vm:", id)), From: "node1", To: node})
			}
		}
		require.Equal(t, "backup", c.Lock("vm:100", "node1"))
		require.Len(t, src.reads, 14)
		for name, count := range src.reads {
			require.Equal(t, 1, count, name)
		}
	})
}

func TestOtherServicesAreUnknown(t *testing.T) {
	for _, sid := range []ha.SID{"fa:100", "vm:7"} {
		require.Equal(t, feasible.Unknown, lab().ask(sid, "", "node2", feasible.Recovery).Verdict)
	}
}

// Whatever the files hold, there is an answer, and any but yes has a reason.
func FuzzAsk(f *testing.F) {
	f.Add("scsi0: tank:a,replicate=0\nhookscript: ,=\n[pending]\ndelete: ,", storages, "gpu\n\tmap node=node2")
	f.Fuzz(func(t *testing.T, config, storage, other string) {
		c := lab()
		c.files["storage.cfg"] = storage
		c.files["replication.cfg"], c.files["mapping/pci.cfg"], c.files["sdn/.running-config"], c.published["node2/static-info"] = other, other, other, other
		for _, sid := range []ha.SID{"vm:100", "ct:100"} {
			for _, way := range []feasible.Way{feasible.Recovery, feasible.Migration} {
				a := c.ask(sid, config, "node2", way)
				require.True(t, a.Verdict == feasible.Yes || len(a.Why()) > 0)
				require.True(t, a.Verdict != feasible.No || a.Reasons[0].Rule != "", "only a rule of the table gives a no")
			}
		}
	})
}
