package feasible

import (
	"fmt"

	"pveha/cfgparse/pvecfg"
)

// sectionFile is storage.cfg, replication.cfg, or a file of mappings or CPU models.
type sectionFile struct {
	*pvecfg.File
	byID map[string]*section
	err  error // it cannot be read
}

// section is a storage, a replication job, a mapping or a model. One with an odd line never yields a "no", and one that Proxmox VE
// does not see never yields a "yes".
type section struct{ pvecfg.Section }

func (c *Cluster) file(name string) *sectionFile {
	if f := c.files[name]; f != nil {
		return f
	}
	raw, err := c.read(name)
	f := &sectionFile{File: pvecfg.Parse(name, string(raw)), byID: map[string]*section{}}
	for id, s := range f.Sections {
		f.byID[id] = &section{*s}
	}
	if err != nil {
		f.err = fmt.Errorf("%s cannot be read: %w", name, err)
	}
	c.files[name] = f
	return f
}

// known reports whether a section is understood well enough to justify a "no", and adds a reason
// for any problem. If s is nil, the absence of the section justifies a "no", unless a stray line
// contains name and may thus be a malformed header.
func (k *check) known(subject Subject, f *sectionFile, s *section, name string) bool {
	odd := 0
	switch {
	case f.err != nil:
		k.addUnknown(subject, "%v", f.err)
		return false
	case s == nil:
		odd = f.StrayLine(name)
	default:
		odd = s.Odd
		if s.Unseen {
			k.risk(subject, "Proxmox VE does not see the section '%s' in line %d of %s", s.ID, s.Line, f.Name)
		}
	}
	if odd != 0 {
		k.addUnknown(subject, "line %d of %s is not understood", odd, f.Name)
	}
	return odd == 0
}
