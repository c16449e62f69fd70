package placement

import (
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// Rules are the affinity rules and the groups, ready for the placement. They hold until the
// configuration or the list of nodes changes.
type Rules struct {
	*rules.Compiled
	Book      *rules.Book // the same rules as they are configured
	Conflicts []string    // why some are not applied

	keepsPriority bool // see [Rules.OfOlderMaster]
}

// OfOlderMaster returns the rules as the Perl stack and releases before 0.22 apply them: a service gets no node of a lower priority
// merely because it must be kept apart from those of the highest.
func (r *Rules) OfOlderMaster() *Rules {
	older := *r
	older.keepsPriority = true
	return &older
}

// Compile compiles rules and groups. It changes both.
func Compile(rs *hacfg.Rules, groups *hacfg.Groups, services map[ha.SID]ha.ServiceConfig, nodes []string) *Rules {
	r := &Rules{Book: rules.NewBook(rs, groups, services, nodes)}
	rules.MigrateGroups(rs, groups, services)
	r.Conflicts = rules.Transform(rs, nodes)
	r.Compiled = rules.Compile(rs, nodes)
	return r
}

// WithGroups returns a copy of the services, with the failback of their groups.
func WithGroups(services map[ha.SID]ha.ServiceConfig, groups *hacfg.Groups) map[ha.SID]ha.ServiceConfig {
	services = maps.Clone(services)
	rules.FailbackFromGroups(groups, services)
	return services
}
