package guestconf

import (
	"maps"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// The formats are those of qemu-server 9.2.6 and pve-container 6.1.10.

// valueType describes the values of a setting or an option.
type valueType struct {
	name    string // for messages
	accepts func(value string) bool
	words   []string // of an enumeration
	isOpen  bool     // a later release may accept more values
}

func (t valueType) open() valueType {
	t.isOpen = true
	return t
}

func matching(name, pattern string) valueType {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:` + pattern + `)$`) })
	return valueType{name: name, accepts: func(value string) bool { return compiled().MatchString(value) }}
}

func oneOf(list string) valueType {
	words := strings.Fields(list)
	accepts := func(value string) bool { return slices.Contains(words, value) }
	return valueType{name: "one of " + strings.Join(words, ", "), accepts: accepts, words: words, isOpen: true}
}

func between(name string, low, high int64) valueType {
	return valueType{name: name, accepts: func(value string) bool {
		n, err := strconv.ParseInt(value, 10, 64)
		return err == nil && low <= n && n <= high
	}}
}

// addressOr is the type of an IP address with a prefix length, or else one of some words.
func addressOr(words ...string) valueType {
	return valueType{name: "an address with a prefix length, or one of " + strings.Join(words, ", "), accepts: func(value string) bool {
		address, length, _ := strings.Cut(value, "/")
		return slices.Contains(words, value) || ipAddress.accepts(address) && digits.accepts(length)
	}}
}

func isAddress(value string) bool {
	_, err := netip.ParseAddr(value)
	return err == nil
}

// volumePattern allows white space only in the name of a CD image, as the storage plugins do.
const volumePattern = `[a-zA-Z][\w.-]*:(?:\S+|.+\.(?i:iso|img))`

var (
	anyText    = valueType{accepts: func(string) bool { return true }}
	ipAddress  = valueType{name: "an IP address", accepts: isAddress}
	word       = matching("a single word", `[^\s"#]+`)
	boolean    = matching("0 or 1", `(?i)[01]|on|off|yes|no|true|false`)
	digits     = matching("a number", `\d+`)
	decimal    = matching("a number", `\d+(?:\.\d+)?`)
	integer    = matching("a whole number", `[+-]?\d+`)
	number     = matching("a number", `[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?`)
	size       = matching("a size such as 32G", `\d+(?:\.\d+)?(?:[KMGT](?:iB)?)?`)
	mac        = matching("a unicast MAC address", `(?i)[0-9a-f][02468ace](?::[0-9a-f]{2}){5}`)
	vlan       = between("a VLAN ID from 1 to 4094", 1, 4094)
	vlans      = matching("a list of VLAN IDs such as 10;20", `\d+(?:-\d+)?(?:;\d+(?:-\d+)?)*`)
	linkName   = matching("the name of an interface", `[\w.-]+`)
	configID   = matching("the name of a mapping", `[a-zA-Z][\w-]+`)
	urlEncoded = matching("URL-encoded", `[\w%.!~*'()-]+`)
	volumeID   = matching("a volume of the form STORAGE:NAME", volumePattern)
	mountable  = matching("a path or a volume of the form STORAGE:NAME", `/.*|`+volumePattern)
	attachable = matching("a path or a volume of the form STORAGE:NAME", `none|cdrom|/.*|`+volumePattern)
)

// format describes the value of a setting as a list of options. A plain value has only the option "".
type format struct {
	options    map[string]valueType
	defaultKey string            // receives the value without a name
	aliases    map[string]string // other names of options
	required   []string
	count      int // of settings with this name, numbered from 0; 0 for a setting without a number
}

func plain(t valueType) format { return format{options: map[string]valueType{"": t}} }

// with returns a copy that has more options of one type.
func (f format) with(t valueType, names string) format {
	options := map[string]valueType{}
	maps.Copy(options, f.options)
	for name := range strings.FieldsSeq(names) {
		options[name] = t
	}
	f.options = options
	return f
}

func (f format) numbered(count int) format {
	f.count = count
	return f
}

// formats has the formats by guest type and by the name of the setting.
var formats = sync.OnceValue(func() map[string]map[string]format {
	return map[string]map[string]format{"vm": vmFormats(), "ct": containerFormats()}
})

const netModels = `e1000 e1000-82540em e1000-82544gc e1000-82545em e1000e i82551 i82557b i82559er ne2k_isa ne2k_pci pcnet rtl8139
	virtio vmxnet3`

func vmFormats() map[string]format {
	file := format{defaultKey: "file", aliases: map[string]string{"volume": "file"}, required: []string{"file"}}
	image := file.with(attachable, "file volume").with(size, "size").with(oneOf("raw qcow qed qcow2 vmdk cloop"), "format")
	drive := image.with(boolean, "backup detect_zeroes replicate shared snapshot").
		with(oneOf("native threads io_uring"), "aio").
		with(oneOf("none writethrough writeback unsafe directsync"), "cache").
		with(oneOf("ignore on"), "discard").
		with(oneOf("cdrom disk"), "media").
		with(oneOf("ignore report stop"), "rerror").
		with(oneOf("enospc ignore report stop"), "werror").
		with(urlEncoded, "serial").
		with(number, "mbps mbps_max mbps_rd mbps_rd_max mbps_wr mbps_wr_max").
		with(integer, `bps bps_max_length bps_rd bps_rd_length bps_rd_max_length bps_wr bps_wr_length bps_wr_max_length
			iops iops_max iops_max_length iops_rd iops_rd_length iops_rd_max iops_rd_max_length
			iops_wr iops_wr_length iops_wr_max iops_wr_max_length`)
	sata := drive.with(boolean, "ssd").with(matching("0x and 16 hexadecimal digits", `0x[0-9a-fA-F]{16}`), "wwn")
	ide := sata.with(urlEncoded, "model")
	scsi := sata.with(boolean, "iothread ro scsiblock").
		with(matching("a name", `[\w\s-]+`), "product vendor").
		with(between("a number from 2 up", 2, math.MaxInt64), "queues")
	net := format{defaultKey: "model", aliases: map[string]string{}, required: []string{"model"}}.
		with(oneOf(netModels), "model").
		with(mac, "macaddr "+netModels).
		with(boolean, "firewall host-tunnel link_down").
		with(linkName, "bridge").
		with(vlans, "trunks").
		with(between("a number from 1 to 65520", 1, 65520), "mtu").
		with(between("a number up to 64", 0, 64).open(), "queues").
		with(number, "rate").
		with(vlan, "tag")
	for model := range strings.FieldsSeq(netModels) {
		net.aliases[model] = "model"
	}
	all := map[string]format{
		"cdrom": ide, "ide": ide.numbered(4), "sata": sata.numbered(6), "scsi": scsi.numbered(31), "net": net.numbered(32),
		"virtio":   drive.with(boolean, "iothread ro").numbered(16),
		"efidisk":  image.with(oneOf("2m 4m"), "efitype").with(oneOf("2011 2023 2023k 2023w"), "ms-cert").with(boolean, "pre-enrolled-keys").numbered(1),
		"tpmstate": image.with(oneOf("v1.2 v2.0"), "version").numbered(1),
		"unused":   file.with(volumeID, "file volume").numbered(256),
		"hostpci": format{defaultKey: "host"}.
			with(matching("a PCI address", `(?:(?:[0-9a-f]{4,}:)?[0-9a-f]{2}:[0-9a-f]{2}(?:\.[0-9a-f])?(?:;|$))+`), "host").
			with(boolean, "legacy-igd pcie rombar x-vga").
			with(oneOf("vfio keep"), "driver").
			with(configID, "mapping").
			with(matching("0x and 4 hexadecimal digits", `0x[0-9a-fA-F]{4}`), "device-id sub-device-id sub-vendor-id vendor-id").
			with(anyText, "mdev romfile").numbered(16),
		"usb": format{defaultKey: "host"}.
			with(matching("a USB ID or port", `(?i)(?:0x)?[0-9a-f]{4}:(?:0x)?[0-9a-f]{4}|\d+-\d+(?:\.\d+)*|spice`), "host").
			with(configID, "mapping").
			with(boolean, "usb3").numbered(14),
		"virtiofs": format{defaultKey: "dirid", required: []string{"dirid"}}.
			with(configID, "dirid").
			with(oneOf("auto always metadata never"), "cache").
			with(boolean, "direct-io expose-acl expose-xattr").numbered(10),
		"agent":      format{defaultKey: "enabled"}.with(boolean, "enabled freeze-fs freeze-fs-on-backup fstrim_cloned_disks guest-fsfreeze").with(word, "type"),
		"memory":     format{defaultKey: "current"}.with(integer, "current"),
		"hookscript": plain(volumeID),
		"cpulimit":   plain(decimal),
	}
	for name := range strings.FieldsSeq("acpi allow-ksm autostart freeze keephugepages kvm localtime onboot protection reboot tablet tdf template") {
		all[name] = plain(boolean)
	}
	for name := range strings.FieldsSeq("balloon cores cpuunits migrate_speed shares smp sockets vcpus") {
		all[name] = plain(digits)
	}
	for name := range strings.FieldsSeq("boot bootdisk cicustom machine name startup vga") {
		all[name] = plain(matching("free of comments", `[^#]*`))
	}
	return all
}

// containerFormats has only the devices, because pve-container goes on to use other values that it has rejected.
func containerFormats() map[string]format {
	volume := format{defaultKey: "volume", required: []string{"volume"}}
	rootfs := volume.with(mountable, "volume").
		with(size, "size").
		with(boolean, "acl quota replicate ro shared").
		with(matching("a mapping of IDs", `passthrough|(?:[ug]:\d+:\d+:\d+(?:;|$))+`).open(), "idmap").
		with(matching("a list of mount options", `(?:(?:discard|lazytime|noatime|nodev|noexec|nosuid)(?:;|$))+`).open(), "mountoptions")
	mountPoint := rootfs.with(anyText, "mp").with(boolean, "backup keepattrs")
	mountPoint.required = []string{"volume", "mp"}
	return map[string]format{
		"rootfs": rootfs, "mp": mountPoint.numbered(256), "unused": volume.with(volumeID, "volume").numbered(256),
		"dev": format{defaultKey: "path", required: []string{"path"}}.
			with(matching("a path in /dev", `/dev/\S*`), "path").
			with(matching("an octal mode such as 0660", `0[0-7]{3}`), "mode").
			with(integer, "gid uid").
			with(boolean, "deny-write").numbered(256),
		"net": format{required: []string{"name"}}.
			with(linkName, "bridge name").
			with(vlans, "trunks").
			with(boolean, "firewall host-managed link_down").
			with(ipAddress, "gw gw6").
			with(addressOr("dhcp", "manual"), "ip").
			with(addressOr("auto", "dhcp", "manual"), "ip6").
			with(mac, "hwaddr").
			with(between("a number from 64 to 65535", 64, 65535), "mtu").
			with(number, "rate").
			with(vlan, "tag").
			with(oneOf("veth"), "type").numbered(32),
	}
}
