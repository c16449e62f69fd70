package profile

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/node/resetlog/gaps"
)

// LeastObservation is for how long a node has to be observed. A week includes most regular jobs, such as backups.
const LeastObservation ha.Seconds = 7 * 24 * 3600

// Objection is a reason against the fast profile.
type Objection struct {
	// Name is the kind, followed by a colon and the node if there is one. The administrator accepts it by either.
	Name     string `json:"name"`
	Text     string `json:"text"`
	Accepted bool   `json:"accepted"`
}

// The kinds of objections.
const (
	badForecast      = "forecast"
	shortObservation = "observation"
	cannotFollow     = "cannot-follow"
	noTimeToStop     = "isolation"
	noGain           = "no-gain"
)

// CheckObjectionName returns an error unless an objection can have this name.
func CheckObjectionName(name string) error {
	kinds := []string{badForecast, shortObservation, cannotFollow, noTimeToStop, noGain}
	if kind, _, _ := strings.Cut(name, ":"); !slices.Contains(kinds, kind) {
		return fmt.Errorf("there is no such objection: the kinds are %s", strings.Join(kinds, ", "))
	}
	return nil
}

// Accept marks the objections that have one of these names or kinds.
func (p *Plan) Accept(names []string) {
	for i, o := range p.Objections {
		kind, _, _ := strings.Cut(o.Name, ":")
		p.Objections[i].Accepted = slices.Contains(names, o.Name) || slices.Contains(names, kind)
	}
}

// Names returns the names of the objections that are accepted, or of those that are not.
func (p Plan) Names(accepted bool) (names []string) {
	for _, o := range p.Objections {
		if o.Accepted == accepted {
			names = append(names, o.Name)
		}
	}
	return names
}

// object adds the objections to the fast profile.
func (p *Plan) object() {
	for _, n := range p.Nodes {
		switch n.State {
		case Unable:
			p.add(cannotFollow, n, "%s cannot follow, because %s", n.Why)
		case Unknown:
			p.add(shortObservation, n, "%s has no forecast, because %s", n.Why)
		case Pending:
			p.objectForNode(n)
		case Applied: // its own settings decide
		}
	}
	hasChange := len(p.In(Pending)) > 0
	if hasChange && !slices.ContainsFunc(p.Nodes, Node.gains) {
		p.Objections = append(p.Objections, Objection{Name: noGain, Text: "no failover would be shorter; 'ha-manager fence status' says what they wait for"})
	}
}

func (p *Plan) objectForNode(n Node) {
	const where = "'ha-manager watchdog status' there shows when"
	switch n.Forecast {
	case gaps.Yes:
		p.add(badForecast, n, "%s had a stall in which the profile would have reset it; %s", where)
	case gaps.Possibly:
		p.add(badForecast, n, "%s had a stall in which the profile might have reset it; %s", where)
	case gaps.No, gaps.Unknown:
	}
	switch {
	case n.Observed == 0:
		p.add(shortObservation, n, "%s has no measurements yet; %s", "they appear ten minutes after it gets HA resources or becomes the master")
	case n.Observed < LeastObservation:
		p.add(shortObservation, n, "%s has been observed for %s, and seven days are needed", ha.Span(n.Observed))
	}
	if n.lacksTimeToStop {
		p.add(noTimeToStop, n, "%s would be reset in spite of '%s', because the timeouts leave no time for the stop", "on-isolation: stop")
	}
}

// add adds an objection whose text has the node and a detail.
func (p *Plan) add(kind string, n Node, format, detail string) {
	p.Objections = append(p.Objections, Objection{Name: kind + ":" + n.Node, Text: fmt.Sprintf(format, n.Node, detail)})
}

// gains reports whether the profile shortens a failover of the node.
func (n Node) gains() bool {
	return n.State == Pending && (n.After.Failover < n.Before.Failover || n.After.Fallback < n.Before.Fallback)
}
