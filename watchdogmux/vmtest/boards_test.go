//go:build vm

package vmtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdclient"
	"pveha/watchdogmux/wdconfig"
)

// board is what a watchdog driver needs: hardware, and modules that udev would load.
type board struct{ hardware, modules []string }

var boards = map[string]board{
	"softdog":       {hardware: []string{"-device", "i6300esb"}},
	"i6300esb":      {hardware: []string{"-device", "i6300esb"}},
	"iTCO_wdt":      {[]string{"-machine", "q35", "-global", "ICH9-LPC.noreboot=false"}, []string{"lpc_ich"}},
	"ipmi_watchdog": {[]string{"-device", "ipmi-bmc-sim,id=bmc", "-device", "isa-ipmi-kcs,bmc=bmc"}, []string{"ipmi_si"}},
}

var diskModules = []string{"virtio_pci", "virtio_blk", "crc32c_generic", "ext4"}

// loadAll loads modules, unless the kernel has them built in.
func loadAll(modules []string) {
	for _, module := range modules {
		if exists("/modules/" + module + ".ko") {
			must(loadModule(module, ""), "load "+module)
		}
	}
}

// boardCase is a case for one driver.
type boardCase struct {
	vmCase
	disk bool // /var/lib survives a reset
}

var (
	fast     = ha.Timeouts{Client: 15, Device: 5}
	fastITCO = ha.Timeouts{Client: 15, Device: 10}
	slowITCO = ha.Timeouts{Grace: 20, Client: 60, Device: 20}
)

// expectedTimeout is the time from a client's last update to the reset. The lower limit shows that
// the device really takes most of its time.
func expectedTimeout(t ha.Timeouts) *within {
	return &within{float64(t.Client) + 0.9*float64(t.Device) - 1.5, float64(t.SelfFenceTimeout() - t.FeedLimit())}
}

var boardCases = []boardCase{
	{vmCase: vmCase{name: "iTCO keeps its promise", dog: "iTCO_wdt", reset: expectedTimeout(slowITCO), play: fallSilent("", slowITCO)}},
	{vmCase: vmCase{
		name: "iTCO keeps a fast promise", dog: "iTCO_wdt", reset: expectedTimeout(fastITCO),
		play: fallSilent("WATCHDOG_PROFILE=fast # soon\r\nexport WATCHDOG_GRACE=5\r\n", fastITCO), says: []string{wdconfig.File + ":2: the line is ignored"},
	}},
	{vmCase: vmCase{name: "IPMI keeps its promise", dog: "ipmi_watchdog", reset: expectedTimeout(ha.DefaultTimeouts), play: fallSilent("", ha.DefaultTimeouts)}},
	{vmCase: vmCase{
		name: "IPMI keeps a fast promise without its pretimeout", dog: "ipmi_watchdog", options: "pretimeout=9 preaction=pre_int preop=preop_panic",
		reset: expectedTimeout(fast), play: fallSilent("WATCHDOG_PROFILE=fast", fast), says: []string{"switched off the pretimeout of 9 s"},
	}},
	{vmCase: vmCase{name: "IPMI outlives the daemon", dog: "ipmi_watchdog", reset: afterDevice, play: func(g *guest) {
		g.startMux(nil)
		feedFor(20, dial())
		broken("the daemon is killed")
		g.mux.signal(unix.SIGKILL)
		outlive()
	}}},
	{vmCase: vmCase{name: "IPMI without an action is refused", dog: "ipmi_watchdog", options: "action=none", play: func(g *guest) {
		refused := run(muxPath, nil, func(cmd *exec.Cmd) { cmd.Env = append(os.Environ(), "WATCHDOG_MODULE="+g.dog) }).collect()
		check(refused.ended() == 1, "another exit code")
		refused.said("refusing to arm the watchdog: the action of ipmi_watchdog is 'none'")
	}}},
	{disk: true, vmCase: vmCase{name: "the drill measures the doubling", dog: "iTCO_wdt", reboots: true, play: playDrill(18, 20, slowITCO)}},
	{disk: true, vmCase: vmCase{name: "the drill finds IPMI exact", dog: "ipmi_watchdog", reboots: true, play: playDrill(9, 10.1, ha.DefaultTimeouts)}},
	{vmCase: vmCase{name: "the drill finds a watchdog that does not reset", dog: "softdog", options: "soft_noboot=1", play: func(g *guest) {
		g.startMux(nil)
		result, err := drill.ThisMachine().Run()
		must(err, "drill")
		check(result.Survived, "%s", result)
		g.mux.signal(unix.SIGKILL)
		g.mux.ended()
		must(os.Remove(markerPath), "forget the marker, as a boot does")
		refused := run(muxPath, nil, nil).collect()
		check(refused.ended() == 1, "another exit code")
		refused.said("did not reset the machine")
		must(drill.DefaultFiles.NoteRepair(""), "note the repair, as the message says")
		_ = os.Remove(socketPath) // of the one that was killed
		g.startMux(nil)
		check(negotiate() == ha.DefaultTimeouts, "it promises nothing")
	}}},
}

func allCases() []vmCase {
	all := slices.Concat(cases, successionCases)
	for _, c := range boardCases {
		all = append(all, c.vmCase)
	}
	return all
}

// keptClient is not closed by the garbage collector.
var keptClient *wdclient.Client

// negotiate connects a client, and returns the answer of the daemon or zero.
func negotiate() (reported ha.Timeouts) {
	var err error
	keptClient, err = wdclient.Open(wdclient.Config{})
	must(err, "connect")
	for range 2 { // the second call takes a late answer
		reported, _ = keptClient.Negotiate(0)
		settles()
	}
	return reported
}

// fallSilent plays a client that gets the timeouts, updates for a while, and stops.
func fallSilent(settings string, want ha.Timeouts) func(*guest) {
	return func(g *guest) {
		must(os.MkdirAll(filepath.Dir(wdconfig.File), 0o755), "mkdir")
		must(os.WriteFile(wdconfig.File, []byte(settings), 0o644), "write the settings")
		g.startMux(nil)
		reported := negotiate()
		check(reported == want, "the timeouts are %s", reported)
		for range 5 {
			time.Sleep(wdclient.MinInterval + time.Second)
			must(keptClient.Update(), "update")
		}
		broken("the client falls silent")
		outlive()
	}
}

// playDrill runs a drill, and checks its result after the boot.
func playDrill(least, most float64, want ha.Timeouts) func(*guest) {
	return func(g *guest) {
		loadAll(diskModules)
		must(os.MkdirAll("/var/lib", 0o755), "mkdir")
		must(unix.Mount("/dev/vda", "/var/lib", "ext4", 0, ""), "mount the disk")
		g.startMux(nil)
		settles()
		machine := drill.ThisMachine()
		results, err := machine.Results()
		must(err, "read the results")
		if len(results) == 0 {
			result, err := machine.Run()
			check(false, "the drill has returned: %s, %v", result, err)
		}
		r := results[0]
		figure("%s", r)
		check(len(results) == 1 && r.Gone >= least && r.Alive <= most, "%+v", results)
		g.mux.said("last drill: " + r.String())
		want.Device = max(want.Device, r.Reset(r.Timeout)) // a slow disk of the host blurs the result
		reported := negotiate()
		check(reported.Device == want.Device, "the timeouts are %s", reported)
	}
}

func TestDriversOfMainboards(t *testing.T) {
	kernel, err := kernelDir()
	require.NoError(t, err)
	mux := buildMux(t)
	for _, c := range boardCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			hardware, modules := skipIdle, append([]string{c.dog}, boards[c.dog].modules...)
			if c.disk {
				disk := filepath.Join(t.TempDir(), "disk")
				out, err := exec.Command("/sbin/mkfs.ext4", "-q", disk, "16M").CombinedOutput()
				require.NoError(t, err, string(out))
				// A reset of the guest loses nothing that the host has cached.
				drive := fmt.Sprintf("file=%s,format=raw,if=virtio,cache=unsafe", strings.ReplaceAll(disk, ",", ",,"))
				hardware, modules = slices.Concat(keepIdle, []string{"-drive", drive}), append(modules, diskModules...)
			}
			image := writeInitrd(t, newInitrd(t, kernel, mux, modules...), "initrd")
			judge(t, c.vmCase, boot(t, filepath.Join(kernel, "vmlinux"), image, c.reboots, slices.Concat(hardware, boards[c.dog].hardware),
				"dog="+c.dog, `"case=`+c.name+`"`, `"modoptions=`+c.options+`"`))
		})
	}
}
