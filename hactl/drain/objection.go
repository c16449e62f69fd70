package drain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
)

// Objection is a reason why a run cannot go on, from a migration that has yet to end to a guest that has crashed. Scripts read
// its JSON form.
type Objection struct {
	// Name is what --accept takes to overrule it. It is "" if that is not possible.
	Name string `json:"name"`
	Text string `json:"text"`

	weight weight
	// unfit is the node that must not get guests because of it, or "".
	unfit string
}

// Error makes an objection usable as the error that halts a run outside [Step].
func (o Objection) Error() string { return o.Text }

// weight says when an objection halts the run.
type weight int

const (
	waiting weight = iota // after the timeout without progress
	lacking               // the same, for something that worked before and can take as long as a boot to come back
	worse                 // when it has lasted for recoveryTime
	busy                  // never: something is under way that ends by itself
	foreign               // never, but it is reported if nothing changes for the timeout: it is somebody else's task
	working               // the same, and no halt cuts it short: the run has ordered it
	failed                // at once
	paused                // at once and without a notification, because the administrator has asked for it
)

func objectf(w weight, format string, args ...any) Objection {
	return Objection{Text: fmt.Sprintf(format, args...), weight: w}
}

func weighing(objections []Objection, weights ...weight) []Objection {
	return slices.DeleteFunc(slices.Clone(objections), func(o Objection) bool { return !slices.Contains(weights, o.weight) })
}

// The kinds of the driver's own objections. A name is a kind, a colon, and the guest or the node.
const (
	guestDown    = "down"    // it ran before
	guestUnready = "unready" // its agent or its health check does not answer after a move or a start
	guestFault   = "fault"   // it has a new fault, such as a link that is down
	guestAway    = "away"    // it cannot be moved back
	nodeSilent   = "silent"  // it does not answer any more
	nodeTasks    = "tasks"
	nodeUpgrade  = "dpkg"
	nodeRefuses  = "refused" // a move to it has failed after its update
	nodeNewer    = "newer"   // it would get other versions than the first node has
	nodeUntried  = "untried" // it would get packages that the first node lacks
)

func nameOf[S ~string](kind string, subject S) string { return kind + ":" + string(subject) }

func partName(kind record.PartKind, node, part string) string {
	return nameOf(string(kind), node+":"+part)
}

// named gives an objection the name with which it can be overruled.
func (o Objection) named(name string) Objection {
	o.Name = name
	return o
}

// objectionName matches the names of the predictor, of Ceph, and of the driver.
var objectionName = regexp.MustCompile(`^(` + strings.Join([]string{
	`memory|cpu|return|storage-guest`,
	`ceph:[\w.-]+`,
	`(down|unready|fault|away):(vm|ct):\d+`,
	`(silent|tasks|dpkg|refused|newer|untried):[\w-]+`,
	`(bridge|link|network|multipath|service|storage):[\w-]+:[[:graph:]]+`,
}, "|") + `)$`)

// CheckObjectionName fails for a name that no objection can have.
func CheckObjectionName(name string) error {
	if !objectionName.MatchString(name) {
		return fmt.Errorf("%q is not an objection that can be overruled; a blocked plan and a halted run name those that can,"+
			" and quorum and fencing are never among them", name)
	}
	return nil
}

// objectionsOf groups some problems by their text.
func objectionsOf(problems []whatif.Problem) (objections []Objection) {
	var names []string
	byName := map[string][]whatif.Problem{}
	for _, p := range problems {
		if byName[p.Name] == nil {
			names = append(names, p.Name)
		}
		byName[p.Name] = append(byName[p.Name], p)
	}
	for _, name := range names {
		for _, text := range whatif.Summarize(byName[name], func(whatif.Kind) bool { return true }) {
			objections = append(objections, Objection{Name: name, Text: text})
		}
	}
	return objections
}

// standing returns the objections that the administrator has not overruled.
func standing(objections []Objection, options record.Options) []Objection {
	return slices.DeleteFunc(slices.Clone(objections), func(o Objection) bool { return options.Accepts(o.Name) })
}

func textsOf(objections []Objection) (texts []string) {
	for _, o := range objections {
		texts = append(texts, o.Text)
	}
	return texts
}
