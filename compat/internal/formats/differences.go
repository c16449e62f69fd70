package formats

import (
	"path"
	"strings"

	"pveha/cfgparse/hacfg"
)

// There are three intended differences from the Perl stack. They are removed here, so
// that everything else about such a file is still compared, and our own behaviour is
// checked.

// fieldLost means that a line of a file was lost.
const fieldLost = "lost"

// writeKept writes a file that has a source, because it has comments or lines that are
// not understood. The Perl stack loses these; pve-ha-go keeps them, so a file without edits
// must be written unchanged. Then the canonical format is compared.
func (o outcome) writeKept(name, input, source string, write func() ([]byte, error)) {
	written, err := write()
	if source == "" {
		o.write(written, err)
		return
	}
	if err == nil {
		if strings.TrimSuffix(string(written), "\n") != strings.TrimSuffix(input, "\n") {
			o[fieldLost] = characters(input)
		}
		written, err = Canonical(name, written)
	}
	o.write(written, err)
}

// Canonical returns resources.cfg, groups.cfg or rules.cfg as the Perl stack would
// write it. If nothing is lost, this is raw.
func Canonical(name string, raw []byte) ([]byte, error) {
	switch path.Base(name) {
	case "resources.cfg":
		if file, _ := hacfg.ParseResources(name, raw); file.Source != "" {
			file.Source = ""
			return file.Write()
		}
	case "groups.cfg":
		if file, _ := hacfg.ParseGroups(name, raw); file.Source != "" {
			file.Source = ""
			return file.Write()
		}
	case "rules.cfg":
		if file, _ := hacfg.ParseRules(name, raw); file.Source != "" {
			file.Source = ""
			return file.Write()
		}
	}
	return raw, nil
}

// understandAll makes all rules apply, as in the Perl stack, which drops lines that it
// does not understand and applies the rest. pve-ha-go does not apply such a rule at all.
func understandAll(r *hacfg.Rules) {
	for _, rule := range r.ByID {
		rule.Unknown = nil
	}
}

// dropPartlyUnknown drops each setting of datacenter.cfg that has a part with an
// unknown name, like the Perl stack. pve-ha-go uses the other parts.
func dropPartlyUnknown(parsed map[string]any, problems []hacfg.Problem) {
	for i := range problems {
		if p := &problems[i]; p.UnknownParts() != nil {
			delete(parsed, p.Key())
		}
	}
}
