package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func onMachine(name, text string) func(*world) { return func(w *world) { w.write(name, text) } }

func modprobe(text string) func(*world) { return onMachine("/etc/modprobe.d/lab.conf", text) }

// kernelLog has the form of a record of /dev/kmsg, and the text of drivers/watchdog/softdog.c.
func kernelLog(priority, noBoot string) func(*world) {
	return onMachine("/dev/kmsg", priority+",612,4102467,-;softdog: initialized. soft_noboot="+noBoot+" soft_margin=60 sec soft_panic=0 (nowayout=0)\n")
}

func TestSoftdogParameters(t *testing.T) {
	const set = "options softdog soft_noboot=1\n"
	for name, c := range map[string]struct {
		setUp func(*world)
		want  string // the beginning of the finding
	}{
		"option":          {modprobe("# lab\n" + set), "/etc/modprobe.d/lab.conf:2: "},
		"dash and others": {modprobe("options\tsoftdog nowayout=1 soft-noboot=\"0x1\"\r\n"), "/etc/modprobe.d/lab.conf:1: "},
		"continued line":  {modprobe("\noptions softdog \\\n  soft_noboot=1"), "/etc/modprobe.d/lab.conf:2: "},
		"install":         {modprobe("install softdog /sbin/modprobe -i softdog soft_noboot=1"), "/etc/modprobe.d/lab.conf:1: "},
		"of a package":    {onMachine("/usr/lib/modprobe.d/a.conf", set), "/usr/lib/modprobe.d/a.conf:1: "},
		"modules":         {onMachine("/etc/modules", "softdog soft_noboot=1\n"), "/etc/modules:1: "},
		"kernel":          {onMachine("/proc/cmdline", "ro softdog.soft_noboot=1 quiet\n"), "/proc/cmdline: "},
		"setting":         {settings("WATCHDOG_MODULE='softdog soft_noboot=1'"), "/etc/default/pve-ha-manager: "},
		"removed since":   {kernelLog("6", "1"), "soft_noboot, which was set when the module was loaded"},

		"off":            {both(modprobe("options softdog soft_noboot=0 soft_panic=1"), kernelLog("6", "0")), ""},
		"comment":        {modprobe("#" + set), ""},
		"other module":   {modprobe("options softdog2 soft_noboot=1"), ""},
		"backup file":    {onMachine("/etc/modprobe.d/lab.conf.bak", set), ""},
		"hidden file":    {both(onMachine("/lib/modprobe.d/lab.conf", set), modprobe("")), ""},
		"overridden":     {both(modprobe(set), onMachine("/run/modprobe.d/z.conf", "options softdog soft_noboot=0")), ""},
		"not the kernel": {kernelLog("14", "1"), ""},
		"other watchdog": {both(modprobe(set), func(w *world) { w.armed.Driver = "iTCO_wdt" }), ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthy(t)
			both(softdogRuns, c.setUp)(w)
			report := w.report()
			found := firstOf(report.Findings, checkNoReset)
			require.Equal(t, c.want == "", report.Protection.State == Protected)
			require.Equal(t, c.want == "", found == nil)
			if found != nil {
				require.Contains(t, found.String(), c.want)
			}
		})
	}
}
