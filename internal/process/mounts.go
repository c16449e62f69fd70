package process

import (
	"slices"
	"strings"
)

// Mount is a line of proc_pid_mountinfo(5).
type Mount struct {
	ID       string
	Device   string // MAJOR:MINOR
	Point    string
	Type     string
	ReadOnly bool
}

// Mounts is a mount table. A later entry hides an earlier one with the same mount point.
type Mounts []Mount

var unescapeMountPoint = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// Mounts returns the mounts that a process sees. It accesses none of them.
func (t Table) Mounts(pid int) (Mounts, error) {
	const id, device, point, options = 0, 2, 4, 5
	text, err := t.Read(pid, "mountinfo")
	var all Mounts
	for line := range strings.Lines(string(text)) {
		mount, fileSystem, _ := strings.Cut(line, " - ")
		fields := strings.Split(mount, " ")
		if len(fields) <= options {
			continue
		}
		kind, _, _ := strings.Cut(fileSystem, " ")
		all = append(all, Mount{
			ID: fields[id], Device: fields[device], Point: unescapeMountPoint.Replace(fields[point]),
			Type: kind, ReadOnly: strings.HasPrefix(fields[options], "ro"),
		})
	}
	return all, err
}

// Containing returns the mount that has a clean, absolute path. It does not follow symbolic links.
func (all Mounts) Containing(path string) (found Mount) {
	for _, m := range all {
		below := m.Point == "/" || strings.HasPrefix(path+"/", m.Point+"/")
		if below && len(m.Point) >= len(found.Point) {
			found = m
		}
	}
	return found
}

// OfDevice returns the first mount of a device.
func (all Mounts) OfDevice(device string) (Mount, bool) {
	i := slices.IndexFunc(all, func(m Mount) bool { return m.Device == device })
	if i < 0 {
		return Mount{}, false
	}
	return all[i], true
}
