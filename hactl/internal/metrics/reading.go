package metrics

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"pveha/crm/fence"
	"pveha/hactl/doctor"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/node/counters"
	"pveha/node/resetlog"
)

// Reading is the input of the metrics. A nil or missing value is unknown and produces no sample.
type Reading struct {
	Time    time.Time
	Name    string // of the cluster
	Node    string
	Version string
	Counts  map[history.Program]*counters.Counts // of the daemons of this node
	Failed  []Part

	Incidents resetlog.NodeIncidents

	Cluster   *Monitor // nil: it cannot be read
	Down      bool     // that is because its file system does not answer
	Votes     *Votes
	Estimates []FenceEstimate
	Losses    []Loss
	Imbalance *float64
}

// Part is a part of a reading that can fail by itself.
type Part string

// The parts.
const (
	PartStatus     Part = "status"     // a status file is damaged
	PartFencing    Part = "fencing"    // Votes and Estimates
	PartSimulation Part = "simulation" // Losses and Imbalance
	PartCounts     Part = "counts"
)

var parts = []Part{PartStatus, PartFencing, PartSimulation, PartCounts}

// Votes are those of this node's partition.
type Votes struct{ Present, Needed int }

// FenceEstimate describes how and how soon a node would be fenced.
type FenceEstimate struct {
	fence.Estimate
	SelfFenceTimeout ha.Seconds // 0: none
}

// Loss says whether the cluster would survive the loss of a node.
type Loss struct {
	Node     string
	Survived bool
	Accepted bool // it is not survived, and every reason for that is an accepted risk
}

// AddLosses adds the predictions for the loss of each node.
func (r *Reading) AddLosses(reports []*whatif.Report) {
	for _, report := range reports {
		accepted := doctor.LossAccepted(report, r.Cluster.Manager, r.Cluster.AcceptedRisks())
		r.Losses = append(r.Losses, Loss{Node: report.Failed[0], Survived: report.Survived(), Accepted: accepted})
	}
}

// Families returns the metrics that have a sample.
func (r *Reading) Families() (families []Family) {
	for _, m := range allMetrics {
		if !r.knows(m.needs) {
			continue
		}
		out := &samples{cluster: labelValue(r.Name), seen: map[string]bool{}}
		m.collect(r, out)
		if len(out.list) > 0 {
			f := m.family()
			f.Samples = out.list
			families = append(families, f)
		}
	}
	return families
}

// Described returns all metrics that there are, without samples.
func Described() (families []Family) {
	for _, m := range allMetrics {
		families = append(families, m.family())
	}
	return families
}

// need is what a metric needs. Each includes those before it.
type need int

const (
	nothing need = iota
	files        // pmxcfs answers
	// Without quorum the files are old. Their states would contradict those that other nodes export.
	quorum
	manager // its status is not damaged
)

func (r *Reading) knows(n need) bool {
	switch c := r.Cluster; {
	case c == nil:
		return n < files
	case !c.Quorate:
		return n < quorum
	case c.ManagerDamaged():
		return n < manager
	}
	return true
}

// metric is an entry of the table of metrics.
type metric struct {
	name    string // without the prefix
	typ     Type
	labels  string // beside "cluster", separated by spaces
	needs   need
	help    string
	collect func(r *Reading, out *samples)
}

// prefix keeps clear of the names of prometheus-pve-exporter, which begin with "pve_".
const prefix = "pveha_"

func (m metric) family() Family {
	return Family{Name: prefix + m.name, Type: m.typ, Help: platform.Text(m.help), Labels: strings.Fields("cluster " + m.labels)}
}

// samples collects those of one family.
type samples struct {
	cluster string
	list    []Sample
	seen    map[string]bool
}

// put skips a duplicate series, because a parser would reject the whole output.
func (s *samples) put(sample Sample, labels []string) {
	sample.Labels = append(make([]string, 0, 1+len(labels)), s.cluster)
	for _, value := range labels {
		sample.Labels = append(sample.Labels, labelValue(value))
	}
	if key := strings.Join(sample.Labels, "\n"); !s.seen[key] {
		s.seen[key], s.list = true, append(s.list, sample)
	}
}

func (s *samples) add(value float64, labels ...string) { s.put(Sample{Value: Number(value)}, labels) }

func (s *samples) flag(on bool, labels ...string) {
	value := 0.0
	if on {
		value = 1
	}
	s.add(value, labels...)
}

func (s *samples) histogram(h counters.Histogram, labels ...string) {
	s.put(Sample{Value: Number(h.Sum), Bounds: h.Bounds, Counts: h.Counts}, labels)
}

// labelValue returns valid UTF-8 without control characters, which the formats cannot escape.
func labelValue(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// word returns a state as one word.
func word(state string) string { return strings.ReplaceAll(state, " ", "_") }

// nodeID and guestID return the label "id" as prometheus-pve-exporter has it, from the API.
func nodeID(node string) string { return "node/" + node }

func guestID(sid ha.SID) string {
	kind, name, _ := strings.Cut(string(sid), ":")
	switch kind {
	case "vm":
		kind = "qemu"
	case "ct":
		kind = "lxc"
	}
	return kind + "/" + name
}

func (r *Reading) failed(p Part) bool { return slices.Contains(r.Failed, p) }
