package feasible

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// commonModels are the types of CPU that every server since about 2010 can run.
var commonModels = strings.Fields("kvm32 kvm64 qemu32 qemu64 x86-64-v2 x86-64-v2-AES")

// processor checks the number and the type of the CPUs. The cores of a container are only a limit.
func (k *check) processor() {
	from, to := k.host(k.From), k.host(k.To)
	if from.cpus > 0 && to.cpus > 0 && from.arch != to.arch {
		k.addUnknown(CPU, "that node has another architecture")
	}
	if !k.isVM() {
		return
	}
	k.emulator(from, to)
	values := k.values
	sockets, err1 := strconv.ParseUint(cmp.Or(values["sockets"], values["smp"], "1"), 10, 16)
	cores, err2 := strconv.ParseUint(cmp.Or(values["cores"], "1"), 10, 16)
	switch cpus := int(sockets) * int(cores); {
	case err1 != nil || err2 != nil:
		k.addUnknown(CPU, "the number of its CPUs is not understood")
	case cpus <= 1:
	case to.cpus == 0:
		if !k.atHome() {
			k.unreported(CPU, "that node has not published the number of its CPUs")
		}
	case cpus > to.cpus:
		k.refuse(tooManyCPUs, cpus, to.cpus)
	}
	if !k.atHome() {
		k.cpuType(from, to)
	}
}

// cpuType checks the CPU type of a VM. Only QEMU knows which flags a named type needs, and it refuses to start without
// them. A target that has every flag of the source node is sufficient. With the types host and max, QEMU starts on any
// CPU, and a migrated VM goes on to use instructions that may be gone.
func (k *check) cpuType(from, to *host) {
	cpu := k.virtualCPU()
	adapts := cpu.model == "host" || cpu.model == "max"
	if adapts && k.live() {
		if loss := cpuLoss(cpu, from, to); loss != "" {
			k.doubt(MayCrash, "its CPU type is '%s', and the CPU there %s", cpu.name, loss)
			return
		}
		k.oneWay = cpuLoss(cpu, to, from) != ""
	}
	runsAnywhere := slices.Contains(commonModels, cpu.model) || adapts && !k.live()
	if runsAnywhere && !cpu.addsFlags() || k.hasFlagsOf(k.To, k.From) {
		return
	}
	doubt := NoDoubt
	if !runsAnywhere && cpuLoss(cpu, from, to) != "" {
		doubt = MayFail
	}
	k.doubt(doubt, "its CPU type '%s' may need a flag that the CPU there lacks", cpu.name)
}

// emulator checks a VM's requirements on QEMU. Nodes publish neither their QEMU version nor whether
// they have KVM, so both are inferred. Missing KVM flags are not conclusive, because the query for
// them may have failed (qemu-server, query_supported_cpu_flags).
func (k *check) emulator(from, to *host) {
	if to.noKVM && k.values["kvm"] != "0" && k.values["arch"] == "" && !k.atHome() {
		k.risk(CPU, "it needs KVM, and that node reports CPU flags only for emulation")
	}
	machine := k.machineVersion()
	switch {
	case !isBefore(to.release, from.release):
	case k.moves() && isBefore(to.release, "9.0") && isBefore("9.2", machine):
		k.refuse(machineTooNew, to.release, machine)
	case k.live() || machine != "":
		k.doubt(MayFail, "that node has Proxmox VE %s, whose QEMU may be too old for its machine version", to.release)
	}
}

// hasFlagsOf reports whether the CPU of a node is known to have all flags of another.
func (c *Cluster) hasFlagsOf(node, other string) bool {
	has, wanted := c.host(node).flags, c.host(other).flags
	return len(wanted) > 0 && !slices.ContainsFunc(wanted, func(flag string) bool {
		_, found := slices.BinarySearch(has, flag)
		return !found
	})
}
