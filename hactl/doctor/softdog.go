package doctor

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"pveha/internal/platform"
	"pveha/watchdogmux/wdconfig"
)

// With the parameter soft_noboot, softdog only logs its expiry. The driver does not show its parameters in sysfs, but it logs
// them when it is loaded (drivers/watchdog/softdog.c). That line may have left the kernel's log, so the settings count too.

const checkNoReset = "watchdog-no-reset"

var (
	noBootParameter = regexp.MustCompile(`(?:^|[\s.])soft[_-]noboot="?(\w+)`)
	softdogOptions  = regexp.MustCompile(`^\s*(?:options\s+|install\s+)?softdog\s[^#]*`)
	softdogBanner   = regexp.MustCompile(`^\d,\d+,[^;]*;softdog: .*initialized\..*`) // a one-digit priority is the kernel's own
	kernelParameter = regexp.MustCompile(`\bsoftdog\.\S+`)
)

// modprobeDirs are those of modprobe.d(5). A file hides those of the same name in later directories.
var modprobeDirs = []string{"/etc/modprobe.d", "/run/modprobe.d", "/usr/local/lib/modprobe.d", "/usr/lib/modprobe.d", "/lib/modprobe.d"}

// softdogFacts says whether softdog would fail to reset this node.
type softdogFacts struct {
	isLoadedHarmless bool
	// file and line are the setting with which it is loaded that way. file is "" if there is none.
	file string
	line int
}

// noBoot returns the last value of soft_noboot among some parameters.
func noBoot(parameters string) (isOn, isGiven bool) {
	all := noBootParameter.FindAllStringSubmatch(parameters, -1)
	if all == nil {
		return false, false
	}
	return strings.Trim(all[len(all)-1][1], "0x") != "", true
}

// apply takes parameters that override the earlier ones.
func (s *softdogFacts) apply(parameters, file string, line int) {
	switch isOn, isGiven := noBoot(parameters); {
	case isOn:
		s.file, s.line = file, line
	case isGiven:
		s.file, s.line = "", 0
	}
}

// softdog reads the settings in the order in which modprobe passes them to the kernel.
func (m *Machine) softdog(settings wdconfig.Settings) (s softdogFacts) {
	s.isLoadedHarmless, _ = noBoot(m.lastSoftdogBanner())
	for _, file := range append(m.modprobeFiles(), "/etc/modules") {
		text, _ := os.ReadFile(m.Root + file) // modprobe skips such a file too
		command, first := "", 1
		for i, line := range strings.Split(string(text), "\n") {
			part, continues := strings.CutSuffix(line, `\`)
			command += part
			if !continues {
				s.apply(softdogOptions.FindString(command), file, first)
				command, first = "", i+2
			}
		}
	}
	cmdline, _ := os.ReadFile(m.Root + "/proc/cmdline") // every Linux has it
	s.apply(strings.Join(kernelParameter.FindAllString(string(cmdline), -1), " "), "/proc/cmdline", 0)
	s.apply(softdogOptions.FindString(settings[wdconfig.Module]), wdconfig.File, 0)
	return s
}

func (m *Machine) modprobeFiles() (files []string) {
	byName := map[string]string{}
	for _, dir := range modprobeDirs {
		entries, _ := os.ReadDir(m.Root + dir) // most of them do not exist
		for _, entry := range entries {
			if name := entry.Name(); filepath.Ext(name) == ".conf" {
				byName[name] = cmp.Or(byName[name], filepath.Join(dir, name))
			}
		}
	}
	for _, name := range sorted(byName) {
		files = append(files, byName[name])
	}
	return files
}

// lastSoftdogBanner returns "" if the kernel's log cannot be read, or no longer has that line.
func (m *Machine) lastSoftdogBanner() (banner string) {
	// An os.File would wait for the next record at the end of the log.
	log, err := syscall.Open(m.Root+"/dev/kmsg", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = syscall.Close(log) }()
	record := make([]byte, 8192)
	for {
		n, err := syscall.Read(log, record)
		if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EINTR) { // EPIPE: the record has been overwritten
			continue
		}
		if n <= 0 {
			return banner
		}
		banner = cmp.Or(string(softdogBanner.Find(record[:n])), banner)
	}
}

func harmlessSoftdog(x *checkRun) {
	harm := platform.Text("keeps softdog from resetting this node, so its {guests} run twice if it is cut off")
	switch s := x.local.softdog; {
	case s.file != "":
		x.addFindingAt(s.file, s.line, "soft_noboot %s", harm)
	case s.isLoadedHarmless:
		x.addFinding("soft_noboot, which was set when the module was loaded, %s", harm).onNodes(x.Node).withAdvice("Reboot the node")
	}
}
