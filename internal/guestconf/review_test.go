package guestconf_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/internal/guestconf"
)

// review takes a line with the type of its guest in front.
func review(text string) (flaw guestconf.Flaw) {
	guestType, text, _ := strings.Cut(text, " ")
	for line := range guestconf.Lines(text) {
		flaw = line.Review(guestType)
	}
	return flaw
}

// The parsers of qemu-server 9.2.6 and pve-container 6.1.10 accept these lines.
func TestValidLinesHaveNoFlaw(t *testing.T) {
	for _, line := range []string{
		"vm scsi30: nas:100/vm-100-disk-0.qcow2,aio=io_uring,discard=on,iothread=Yes,size=1.5TiB,,",
		"vm scsi0: size=32G,volume=/dev/disk/by-id/ata-1,product=My Disk,mbps=1.5,mbps_max=9",
		"vm ide2: local:iso/Disc #1.iso,media=cdrom",
		"vm cdrom: none,media=cdrom",
		"vm efidisk0: nas:a,efitype=4m,ms-cert=2023k,pre-enrolled-keys=1",
		"vm net0: e1000-82540em=bc:24:11:00:00:01,bridge=vmbr0.5,trunks=2-9;12,mtu=1",
		"vm net31: model=virtio,macaddr=BC:24:11:00:00:01",
		"vm hostpci0: 0000:01:00.0;02:00,x-vga=on,romfile=my rom.bin",
		"vm usb0: SPICE,usb3=1",
		"vm agent: 1,fstrim_cloned_disks=1",
		"vm memory: current=2048",
		"vm boot:  ",
		"ct mp255: /srv/my files,mp=/data,mountoptions=noatime;nodev",
		"ct net0: name=eth0,ip=192.0.2.5/24,gw=192.0.2.1,ip6=auto,type=veth",
		"ct dev0: /dev/dri/renderD128,gid=104,mode=0660",
		"ct lxc.cap.drop:",
	} {
		assert.Zero(t, review(line), line)
	}
}

// Those parsers reject these lines, or a start skips the drive.
func TestRejectedLines(t *testing.T) {
	for line, cause := range map[string]string{
		"vm scsi0: nas:a,size=32G # system":           "'size' must be a size such as 32G, and is '32G # system'",
		"vm scsi0: nas:a,discrad=on":                  "'discrad' appears to be a misspelling of 'discard'",
		"vm scsi0: nas:a,iothreads=1":                 "misspelling of 'iothread'",
		"vm scsi0: nas:a,cache=writebak":              "misspelling of 'writeback'",
		"vm scsi0: nas:a,cache=None":                  "misspelling of 'none'",
		"vm scsi0: nas:a,discard=1":                   "must be one of ignore, on",
		"vm scsi0: nas:a,turbo=1,ssd=2":               "'ssd' must be 0 or 1",
		"vm scsi0: nas:a,ssd=1,ssd=1":                 "a second 'ssd'",
		"vm scsi0: nas:a,ssd=":                        "does not have the form 'option=value'",
		"vm scsi0: size=1G":                           "lacks the option 'file'",
		"vm scsi0: vm-100-disk-0":                     "STORAGE:NAME",
		"vm scsi0: nas:a,mbps=1,mbps_rd=1":            "'mbps' excludes 'mbps_rd'",
		"vm scsi0: nas:a,mbps_max=1":                  "'mbps_max' requires 'mbps'",
		"vm virtio0: nas:iso/a.iso,media=cdrom":       "cannot be on virtio",
		"vm  scsi0: nas:a":                            "begins with white space",
		"vm Scsi0: nas:a":                             "no capitals",
		"vm net0: virtio, bridge=vmbr0":               "' bridge' is not the name of an option",
		"vm net0: bridge=vmbr0":                       "lacks the option 'model'",
		"vm net0: virtio=01:24:11:00:00:01":           "a unicast MAC address",
		"vm net0: virtio,tag=4095":                    "a VLAN ID",
		"vm net0: virtio,link-down=1":                 "misspelling of 'link_down'",
		"vm hostpci0: 0000:0A:00.0":                   "a PCI address",
		"vm usb0: host=046d-c52b":                     "a USB ID or port",
		"vm cores: 2 # was 4":                         "'cores' must be a number",
		"vm boot: order=scsi0 # first":                "free of comments",
		"ct mp0: nas:a":                               "lacks the option 'mp'",
		"ct net0: name=eth0,ip=192.0.2.5":             "an address with a prefix length",
		"ct net0: virtio,bridge=vmbr0":                "does not have the form 'option=value'",
		"ct dev0: /dev/ttyUSB0,mode=660":              "an octal mode",
		"ct rootfs: nas:a,mountoptions=noatime,nodev": "'volume' must be",
	} {
		flaw := review(line)
		assert.True(t, flaw.Rejected(), line)
		assert.Contains(t, flaw.Cause, cause, line)
	}
}

func TestWordsOfALaterReleaseAreNoFault(t *testing.T) {
	for _, line := range []string{
		"vm scsi0: nas:a,turbo=1",
		"vm scsi0: nas:a,format=qcow3",
		"vm scsi0: nas:a,aio=spdk",
		"vm scsi31: nas:a",
		"vm net0: igb=BC:24:11:00:00:01,bridge=vmbr0",
		"vm net0: vmxnet4=BC:24:11:00:00:01",
		"vm net0: virtio,queues=128",
		"vm tpmstate0: nas:a,version=v2.1",
		"ct net0: name=eth0,gw4=192.0.2.1",
		"ct rootfs: nas:a,mountoptions=noatime;nosymfollow",
	} {
		assert.True(t, review(line).Foreign, line)
	}
}
