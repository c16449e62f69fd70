package feasible_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/crm/feasible"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

const movingStorages = `rbd: ceph
	krbd 0

rbd: krbd
	krbd

cephfs: cephfs

nfs: hard
	options vers=4.2,soft,hard

nfs: nfs

nfs: soft
	options vers=4.2,soft

iscsidirect: direct

zfs: comstar

lvm: san
	shared 1

cifs: smb

acme: plugin
	shared 1

acme: unmarked

zfspool: tank
`

func TestLimitsOfMoveAfter(t *testing.T) {
	const net = "\nnet0: virtio,bridge=vmbr0"
	for config, want := range map[string]string{
		"scsi0: ceph:a\nefidisk0: ceph:b\nide2: none,media=cdrom" + net:  "",
		"scsi0: direct:a\nscsi1: comstar:b":                              "",
		"scsi0: ceph:a\nide2: nfs:iso/a.iso,media=cdrom\nunused0: nfs:b": "",
		"scsi0: ceph:a\n[old]\nscsi0: nfs:a":                             "",

		"scsi0: krbd:a":                        "storage krbd no",
		"rootfs: ceph:a":                       "storage ceph no",
		"scsi0: ceph:a\ntpmstate0: ceph:b":     "storage ceph no",
		"scsi0: direct:a\ntpmstate0: direct:b": "storage direct no",
		"scsi0: ceph:a\nefidisk0: nfs:b":       "storage nfs no",
		"scsi0: hard:a\nscsi1: cephfs:b":       "storage hard no, storage cephfs no",

		"scsi0: soft:a":                 "storage soft unknown",
		"scsi0: san:a\nscsi1: san:b":    "storage san unknown",
		"scsi0: smb:a\nscsi1: plugin:b": "storage smb unknown, storage plugin unknown",

		"scsi0: unmarked:a":                                                       "storage no",
		"scsi0: tank:a" + net:                                                     "storage no, network unknown",
		"scsi0: tank:a" + net + ",link_down=1":                                    "storage no",
		"scsi0: ceph:a\nunused0: tank:b" + net:                                    "storage no, network unknown",
		"scsi0: ceph:a" + net + "\n[old]\nvmstate: tank:b":                        "storage no, network unknown",
		"ide2: tank:vm-100-cloudinit,media=cdrom" + net:                           "storage no, network unknown",
		"scsi0: ceph:a\nide2: local:iso/a.iso,media=cdrom" + net:                  "storage no, network no",
		"rootfs: san:a\nmp0: /srv,mp=/srv\nnet0: name=eth0,bridge=vmbr0":          "storage no, network no",
		"rootfs: san:a\nmp0: /srv,mp=/srv,shared=1\nnet0: name=eth0,bridge=vmbr0": "storage san unknown",
		unreadable: "storage unknown, network unknown",
	} {
		sid := ha.SID("vm:100")
		if strings.HasPrefix(config, "rootfs") {
			sid = "ct:100"
		}
		c := lab()
		name, _ := guest.ConfigName(sid, "node1")
		c.files[name] = config
		c.files["storage.cfg"] = movingStorages
		var got []string
		for _, limit := range feasible.MoveLimits(c.Read, map[ha.SID]string{sid: "node1", "ip:web": "node1"})[sid] {
			got = append(got, strings.Join(strings.Fields(fmt.Sprintf("%s %s %s", limit.Lost, limit.Storage, limit.Verdict)), " "))
		}
		assert.Equal(t, want, strings.Join(got, ", "), config)
	}
}
