package hacfg

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// scopeKeys are the properties of which a policy has exactly one.
var scopeKeys = []string{"services", "tag", "pool", "all"}

// Add adds a policy after all others. The values are as in a [Change].
func (p *Policies) Add(id string, typ PolicyType, values map[string]string) error {
	if err := checkConfigID(id); err != nil {
		return err
	}
	if p.Lookup(id) != nil || p.skipped(id) != nil {
		return fmt.Errorf("policy '%s' already defined", id)
	}
	entry, err := policiesSchema.Create(string(typ), id, nil)
	if err != nil {
		return err
	}
	for _, other := range p.List {
		entry.Ordinal = max(entry.Ordinal, other.entry.Ordinal)
	}
	entry.Ordinal++
	policy, err := editedPolicy(*entry, Change{Set: values})
	if err == nil {
		p.List = append(p.List, policy)
	}
	return err
}

// Change edits a policy. An empty value deletes its property, as does a flag of 0, and one of
// "services", "tag", "pool" and "all" replaces the others. After an error the policy is unchanged.
func (p *Policies) Change(id string, change Change) error {
	policy, err := p.Find(id)
	if err != nil {
		return err
	}
	edited, err := editedPolicy(*policy.entry, change)
	if err == nil {
		*policy = *edited
	}
	return err
}

// Find is Lookup with an error for a policy that does not exist, or that this release cannot edit.
func (p *Policies) Find(id string) (*Policy, error) {
	if policy := p.Lookup(id); policy != nil {
		return policy, nil
	}
	if s := p.skipped(id); s != nil {
		return nil, fmt.Errorf("policy '%s' is not understood, so only an editor can change it: %s: %s", id, s.Context(), s.Message())
	}
	return nil, fmt.Errorf("no such policy '%s'", id)
}

func (p *Policies) skipped(id string) *Problem {
	if i := slices.IndexFunc(p.Skipped, func(s Problem) bool { return s.Section() == id }); i >= 0 {
		return &p.Skipped[i]
	}
	return nil
}

func editedPolicy(entry cfgparse.Entry, change Change) (*Policy, error) {
	change, err := inFileForm(policiesSchema.Type(entry.Type), change)
	if err == nil {
		err = policiesSchema.Apply(&entry, change)
	}
	policy := newPolicy(&entry)
	if err == nil {
		err = policy.check()
	}
	if err != nil {
		return nil, fmt.Errorf("policy '%s': %s", entry.ID, err.Error()) // a wrapped ValueError would be printed without its property
	}
	return policy, nil
}

// inFileForm returns a change whose values are read from the file as they are written.
func inFileForm(typ *cfgparse.SectionType, change Change) (Change, error) {
	out := Change{Set: map[string]string{}, Delete: slices.Clone(change.Delete)}
	for _, key := range append(slices.Sorted(maps.Keys(change.Set)), change.Delete...) {
		if typ.Property(key) == nil {
			return out, fmt.Errorf("the type %s has no property '%s'", typ.Name, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(change.Set)) {
		value := strings.TrimFunc(change.Set[key], cfgparse.LooksBlank)
		switch key {
		case "comment":
			value = cfgparse.EncodeText(value)
		case "services", "after":
			value = strings.Join(cfgparse.SplitList(value), ",")
		}
		switch {
		case slices.Contains(change.Delete, key):
			return out, fmt.Errorf("cannot set and delete property '%s' at the same time", key)
		case key == "command" && strings.ContainsAny(value, "\r\n"):
			return out, fmt.Errorf("'%s' has to be one line: join its parts with ';' or '&&', or put a script into the container", key)
		case value == "" || value == "0" && typ.Property(key).Type == cfgparse.Boolean:
			out.Delete = append(out.Delete, key)
		default:
			out.Set[key] = value
		}
	}
	given := func(key string) bool { return out.Set[key] != "" }
	if slices.ContainsFunc(scopeKeys, given) {
		out.Delete = append(out.Delete, slices.DeleteFunc(slices.Clone(scopeKeys), given)...)
	}
	return out, nil
}

// Remove removes a policy and reports whether it existed.
func (p *Policies) Remove(id string) bool {
	before := len(p.List)
	p.List = slices.DeleteFunc(p.List, func(o *Policy) bool { return o.ID == id })
	return len(p.List) < before
}

// Purge takes a service out of all lists, and reports whether it was in one. A policy that lists no
// other service is removed, so that nothing else in it can come to say to whom it applies.
func (p *Policies) Purge(sid ha.SID) (found bool) {
	is := func(n Named) bool { return n.Is(sid) }
	p.List = slices.DeleteFunc(p.List, func(policy *Policy) bool {
		listed := policy.Services != nil
		for key, list := range map[string][]Named{"services": policy.Services, "after": policy.After} {
			if slices.ContainsFunc(list, is) {
				found = true
				policy.entry.Set(key, joinNamed(slices.DeleteFunc(list, is), true))
			}
		}
		*policy = *newPolicy(policy.entry)
		return listed && policy.Services == nil
	})
	return found
}

// Write returns the text of the file, see write.
func (p *Policies) Write() ([]byte, error) {
	return write("go-policies.cfg", policiesSchema, p.config(), func(raw []byte) *cfgparse.Config {
		again, _ := ParsePolicies("", raw)
		return again.config()
	})
}

func (p *Policies) config() *cfgparse.Config {
	config := cfgparse.NewConfig()
	config.Source = p.Source
	for _, policy := range p.List {
		config.Sections = append(config.Sections, policy.entry)
	}
	return config
}
