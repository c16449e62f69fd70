// Package wizard has the QEMU options for the disk of a VM that the wizard of Proxmox VE creates: scsi0, on a controller of
// its own with an I/O thread ("scsihw: virtio-scsi-single" and "iothread=1").
//
// Tests that run a guest use that layout by default, because QEMU behaves differently with an I/O thread. The options are
// those of qemu-server 9.2.6, in config_to_command and in its test/cfg2cmd/scsihw-virtio-scsi-single.conf.cmd.
package wizard

// Devices returns the options that attach the drive or block node "drive-scsi0".
func Devices() []string {
	return []string{
		"-object", "iothread,id=iothread-virtioscsi0",
		"-device", "pci-bridge,id=pci.3,chassis_nr=3,bus=pci.0,addr=0x5",
		"-device", "virtio-scsi-pci,id=virtioscsi0,bus=pci.3,addr=0x1,iothread=iothread-virtioscsi0",
		"-device", "scsi-hd,bus=virtioscsi0.0,channel=0,scsi-id=0,lun=0,drive=drive-scsi0,id=scsi0,bootindex=100",
	}
}

// Drive returns [Devices] with a raw disk, which has these further options of -drive.
func Drive(options string) []string {
	return append([]string{"-drive", "if=none,id=drive-scsi0,format=raw,detect-zeroes=on," + options}, Devices()...)
}
