package perlcrm

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/release"
)

// optionsAlong returns the options for a service that moves along with the one of a command. An LRM
// of the Perl stack passes them to the API as they are, which refuses an unknown one.
func (r *round) optionsAlong(cmd ha.Command, other ha.SID) ha.MigrateOptions {
	if other.Type() == cmd.SID.Type() {
		return cmd.Options
	}
	known := r.MigrateOptions
	if known == nil {
		known = ha.GuestOptions
	}
	return cmd.Options.Only(func(name string) bool { return slices.Contains(known[other.Type()], name) })
}

// hideWaitingOptions takes the options of waiting moves out of the status while a node may run one of
// our releases that cannot read them. For that node the whole entry would be unreadable, and its
// guest without a watchdog. The master keeps them in memory: restore puts them back.
func (r *round) hideWaitingOptions() (restore func()) {
	waiting := map[*ha.ServiceStatus]ha.MigrateOptions{}
	for _, s := range r.services {
		if s.CmdOptions != "" {
			waiting[s] = s.CmdOptions
		}
	}
	if len(waiting) > 0 && r.native() && slices.ContainsFunc(r.nodes.Nodes(), r.mayTripOverOptions) {
		for s := range waiting {
			s.CmdOptions = ""
		}
	}
	return func() {
		for s, options := range waiting {
			s.CmdOptions = options
		}
	}
}

// mayTripOverOptions reports whether a node may be unable to read a waiting move of three parts. Every
// release of the Perl stack can.
func (r *round) mayTripOverOptions(node string) bool {
	packages, err := r.env.NodeRelease(node)
	if err != nil || packages.MayBeOurs {
		return true
	}
	knows, _ := packages.Knows(release.MigrateOptions)
	return packages.Daemons != "" && !knows
}
