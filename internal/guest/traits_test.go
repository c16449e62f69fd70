package guest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// The rules are those of pve_parse_startup_order in pve-common.
func TestStartup(t *testing.T) {
	for value, want := range map[string]Startup{
		"order=2,up=30,down=120":  {Order: new(2), Up: 30, Down: new(ha.Seconds(120))},
		"2,, ,up=30":              {Order: new(2), Up: 30},
		"order=0,down=0":          {Order: new(0), Down: new(ha.Seconds(0))},
		"1,order=007":             {Order: new(7)},
		"up=99999999999999999999": {Up: 1<<31 - 1},
		"":                        {},
	} {
		got, valid := ParseStartup(value)
		require.True(t, valid, value)
		require.Equal(t, want, got, value)
	}
	for _, value := range []string{"0", "order=-1", "order=1, up=2", "order=1,up=", "order=1,wait=2", "Order=1", "order=1.5", "order=١"} {
		require.Equal(t, Traits{BadStartup: value}, ParseTraits([]byte("startup: "+value+"\n")))
	}
}

func TestTraitsAreThoseOfTheMainSection(t *testing.T) {
	const config = "#tags: described\nagent: enabled=1,type=isa\nstartup: 3\ntags: db;Prod, web\n\n[PENDING]\nagent: 0\n\n[before]\ntags: old\nstartup: 9\n"
	want := Traits{Agent: true, Startup: Startup{Order: new(3)}, Tags: []string{"db", "Prod", "web"}}
	require.Equal(t, want, ParseTraits([]byte(config)))
	require.Equal(t, want, ParseTraits([]byte(strings.ReplaceAll(config, "\n", "\r\n"))))
	for value, on := range map[string]bool{"1": true, "1,freeze-fs=0": true, "type=virtio,enabled=yes": true, "0,fstrim_cloned_disks=1": false, "enabled=0": false, "": false} {
		require.Equal(t, on, ParseTraits([]byte("agent: "+value)).Agent, value)
	}
}

// What changes when is from API2/Qemu.pm and QemuServer.pm of qemu-server, and from API2/LXC.pm and
// LXC/Create.pm of pve-container.
func TestMarks(t *testing.T) {
	const (
		vm = "meta: creation-qemu=9.0.2,ctime=1790000000\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n" +
			"smbios1: uuid=5c1e0e0a-1111-4222-8333-444455556666\nvmgenid: aaaa\n"
		ct = "hostname: web\nnet0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:02,ip=dhcp,type=veth\n"
	)
	mark := func(config string) string { return ParseTraits([]byte(config)).Mark }
	require.Equal(t, []string{"65cc95c6", "808c3000"}, []string{mark(vm), mark(ct)}, "policy files have them, so they never change")
	for what, c := range map[string]struct {
		config, old, now string
		same             bool
	}{
		"a clone":                    {vm, "5c1e0e0a", "00000000", false},
		"a rollback":                 {vm, "vmgenid: aaaa", "vmgenid: bbbb", true},
		"another network card":       {vm, "00:00:01", "00:00:09", true},
		"a serial number":            {vm, "uuid=5c1e0e0a", "base64=1,serial=YQ==,uuid=5C1E0E0A", true},
		"a snapshot of another":      {vm, "vmgenid: aaaa\n", "[old]\nsmbios1: uuid=1\n", true},
		"a clone of a container":     {ct, "00:00:02", "00:00:03", false},
		"a container on another net": {ct, "vmbr0", "vmbr1", true},
	} {
		require.Equal(t, c.same, mark(c.config) == mark(strings.Replace(c.config, c.old, c.now, 1)), what)
	}
	require.NotEqual(t, mark("meta: ctime=1\n"), mark("meta: ctime=2\n"))
	require.Empty(t, mark("hostname: alone\n"))
}
