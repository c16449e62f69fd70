package feasible

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Doubt grades a known reason to expect trouble from a move that Proxmox VE would begin. Missing information is no
// doubt, and a recovery has none. A higher value is worse.
type Doubt int

// The doubts.
const (
	NoDoubt  Doubt = iota
	OneWay         // a live migration back would be likely to crash the VM
	MayFail        // the move may fail
	MayCrash       // the live migration is likely to crash the VM
)

// WorstDoubt returns the reason with the worst doubt, or the zero value.
func (a Answer) WorstDoubt() (worst Reason) {
	for _, r := range a.Reasons {
		if r.Doubt > worst.Doubt {
			worst = r
		}
	}
	if worst.Doubt == NoDoubt && a.oneWay {
		return Reason{Doubt: OneWay, Text: "the CPU there has more features, so a live migration back could crash it"}
	}
	return worst
}

// ifMoved returns the doubt for a move, and none for a recovery or a start.
func (k *check) ifMoved(doubt Doubt) Doubt {
	if k.moves() {
		return doubt
	}
	return NoDoubt
}

// doubt adds an [Unknown] reason for a known difference between the CPUs or the emulators of two nodes.
func (k *check) doubt(doubt Doubt, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: CPU, Text: fmt.Sprintf(format, args...), Doubt: k.ifMoved(doubt), Risk: doubt == MayCrash})
}

// instructionSets are the prefixes of the CPU flags that stand for instructions or registers which programs use. Many other
// flags change with the kernel or the microcode, and so differ between equal machines during an update.
var instructionSets = strings.Fields("abm adx aes amx avx bmi f16c fma gfni movbe pclmul pku popcnt sha sse ssse vaes vpclmul xop xsave")

// levelSets has those of the generic CPU types that not every server can run (qemu-server, QemuServer/CPUConfig.pm).
var levelSets = map[string][]string{
	"x86-64-v3": strings.Fields(level3),
	"x86-64-v4": strings.Fields(level3 + " avx512f avx512bw avx512cd avx512dq avx512vl"),
}

const level3 = "abm aes avx avx2 bmi1 bmi2 f16c fma movbe xsave"

func (h *host) hasFlag(flag string) bool {
	_, found := slices.BinarySearch(h.flags, flag)
	return found
}

// vendor returns the maker of the CPU, or "" if the flags do not show it.
func (h *host) vendor() string {
	switch {
	case h.hasFlag("svm"), h.hasFlag("sse4a"):
		return "AMD"
	case h.hasFlag("vmx"):
		return "Intel"
	}
	return ""
}

// cpuLoss describes what a VM with a CPU type may use on one node and is known not to find on another, or returns "".
func cpuLoss(cpu virtualCPU, from, to *host) string {
	if len(to.flags) == 0 || slices.Equal(from.flags, to.flags) {
		return ""
	}
	level, isGeneric := levelSets[cpu.model]
	vendorsKnown := from.vendor() != "" && to.vendor() != ""
	if vendorsKnown && from.vendor() != to.vendor() && !isGeneric {
		return fmt.Sprintf("is from %s instead of %s", to.vendor(), from.vendor())
	}
	mayUse := func(flag string) bool {
		if isGeneric {
			return slices.Contains(level, flag)
		}
		return slices.ContainsFunc(instructionSets, func(prefix string) bool { return strings.HasPrefix(flag, prefix) })
	}
	lost := slices.DeleteFunc(slices.Clone(from.flags), func(flag string) bool { return to.hasFlag(flag) || cpu.hides(flag) || !mayUse(flag) })
	if len(lost) == 0 {
		return ""
	}
	return "lacks " + ha.Some(lost, 3)
}
