package feasible

import (
	"cmp"
	"slices"
	"strings"

	"pveha/internal/guestconf"
)

var (
	flagSeparators = strings.NewReplacer("-", "_", ".", "_")
	// flagAliases has the second names that QEMU has for some flags.
	flagAliases = map[string]string{"sse3": "pni", "pclmuldq": "pclmulqdq", "xd": "nx", "ffxsr": "fxsr_opt", "i64": "lm"}
)

// flagName returns the one name that a CPU flag has in this package. qemu-server publishes "sse4_1" and all aliases up to
// 9.1.12, and "sse4.1" without aliases from 9.1.13 on (query_supported_cpu_flags).
func flagName(word string) string {
	name := flagSeparators.Replace(word)
	return cmp.Or(flagAliases[name], name)
}

// parseFlags returns the sorted flags of a node's CPU. It omits those for Hyper-V guests, which belong to KVM, and which only
// Proxmox VE 9.2 and later publish.
func parseFlags(published string) (flags []string) {
	for word := range strings.FieldsSeq(published) {
		if name := flagName(word); !strings.HasPrefix(name, "hv_") {
			flags = append(flags, name)
		}
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

const cpuModelsFile = "virtual-guest/cpu-models.conf"

// virtualCPU is the CPU that a VM gets.
type virtualCPU struct {
	name string // its type in the VM's configuration
	// model is the type on which a custom one is based. It equals name for any other, and if the definition is unknown.
	model string
	flags map[string]bool // those that are switched on or off
}

// virtualCPU resolves the setting cpu of the VM (qemu-server, QemuServer/CPUConfig.pm get_cpu_options).
func (k *check) virtualCPU() virtualCPU {
	const defaultModel = "kvm64"
	options := guestconf.Options(k.values["cpu"], "cputype")
	name := cmp.Or(options["cputype"], defaultModel)
	cpu := virtualCPU{name: name, model: name, flags: map[string]bool{}}
	if id, isCustom := strings.CutPrefix(name, "custom-"); isCustom {
		if s := k.file(cpuModelsFile).byID[id]; s != nil && s.Odd == 0 && !s.Unseen {
			cpu.model = cmp.Or(s.Get("reported-model"), defaultModel)
			cpu.switchFlags(s.Get("flags"))
		}
	}
	cpu.switchFlags(options["flags"])
	return cpu
}

// switchFlags applies a list such as "+aes;-pcid".
func (c virtualCPU) switchFlags(list string) {
	for word := range strings.SplitSeq(list, ";") {
		if word != "" {
			c.flags[flagName(word[1:])] = word[0] == '+'
		}
	}
}

func (c virtualCPU) addsFlags() bool {
	for _, isOn := range c.flags {
		if isOn {
			return true
		}
	}
	return false
}

func (c virtualCPU) hides(flag string) bool {
	isOn, isSwitched := c.flags[flag]
	return isSwitched && !isOn
}
