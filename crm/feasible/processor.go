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
		k.say(Unknown, CPU, "that node has another architecture")
	}
	if !k.isVM() {
		return
	}
	values := k.guest.values
	sockets, err1 := strconv.ParseUint(cmp.Or(values["sockets"], values["smp"], "1"), 10, 16)
	cores, err2 := strconv.ParseUint(cmp.Or(values["cores"], "1"), 10, 16)
	switch cpus := int(sockets) * int(cores); {
	case err1 != nil || err2 != nil:
		k.say(Unknown, CPU, "the number of its CPUs is not understood")
	case cpus <= 1:
	case to.cpus == 0:
		k.local(CPU, "that node has not published the number of its CPUs")
	case cpus > to.cpus:
		k.say(No, CPU, "it has %d CPUs, and that node only %d", cpus, to.cpus)
	}

	// Which flags a type needs is known only to QEMU. A node with all flags of the old one will do.
	cpu := parts(values["cpu"], "cputype")
	model := cmp.Or(cpu["cputype"], "kvm64")
	adapts := (model == "host" || model == "max") && k.Way != Migration
	if (slices.Contains(commonModels, model) || adapts) && !strings.Contains(cpu["flags"], "+") || k.hasFlagsOf(k.To, k.From) {
		return
	}
	k.local(CPU, "its CPU type '%s' may need a flag that the CPU there lacks", model)
}

// hasFlagsOf reports whether the CPU of a node is known to have all flags of another.
func (c *Cluster) hasFlagsOf(node, other string) bool {
	has, wanted := c.host(node).flags, c.host(other).flags
	return len(wanted) > 0 && !slices.ContainsFunc(wanted, func(flag string) bool {
		_, found := slices.BinarySearch(has, flag)
		return !found
	})
}
