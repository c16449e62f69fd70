package hacfg

import (
	"regexp"
	"strconv"
	"strings"

	"pveha/cfgparse"
)

// poolPattern is the name of a resource pool, which has up to three levels.
const poolPattern = `[A-Za-z0-9._-]+(?:/[A-Za-z0-9._-]+){0,2}`

var poolName = regexp.MustCompile(`^` + poolPattern + `$`)

// Pools has the IDs of the guests in each resource pool. A pool does not include the guests of the pools below it.
type Pools map[string][]string

// ParsePools reads the lines "pool:NAME:COMMENT:VMIDS:..." of user.cfg. Like Proxmox VE, it skips invalid names and IDs,
// and puts a guest into the first pool that lists it. Proxmox VE owns that file, and reports its problems.
func ParsePools(raw []byte) Pools {
	const nameField, guestsField = 1, 3
	pools := Pools{}
	assigned := map[uint64]bool{}
	for line := range strings.Lines(string(raw)) {
		fields := strings.Split(line, ":")
		if len(fields) <= nameField || strings.TrimSpace(fields[0]) != "pool" {
			continue
		}
		name := strings.TrimSpace(fields[nameField])
		if !poolName.MatchString(name) {
			continue
		}
		pools.declare(name)
		if len(fields) <= guestsField {
			continue
		}
		for _, item := range cfgparse.SplitList(fields[guestsField]) {
			id, err := strconv.ParseUint(item, 10, 32)
			if err == nil && !assigned[id] {
				assigned[id] = true
				pools[name] = append(pools[name], strconv.FormatUint(id, 10))
			}
		}
	}
	return pools
}

// declare adds a pool and those above it, unless they exist.
func (p Pools) declare(name string) {
	if !p.Has(name) {
		p[name] = nil
	}
	if i := strings.LastIndexByte(name, '/'); i >= 0 {
		p.declare(name[:i])
	}
}

// Has reports whether a pool exists. It may be empty.
func (p Pools) Has(name string) bool {
	_, exists := p[name]
	return exists
}
