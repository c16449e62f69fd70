package crm

import (
	"slices"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// fakeAdvisor knows what a test has said about the guests.
type fakeAdvisor struct {
	cannot    map[ha.SID][]string // nodes
	noReplica map[ha.SID][]string
	unrest    string   // of every guest
	inactive  []string // storage of every guest
	spent     bool
	real      func() feasible.Advisor // if set, it replaces the fake
	questions []feasible.Question

	memoryReads int
}

func (f *fake) Advisor() feasible.Advisor {
	if f.advisor.real != nil {
		return f.advisor.real()
	}
	return &f.advisor
}

func (*fakeAdvisor) Dependencies(feasible.Question) []feasible.Dependency { return nil }

func (a *fakeAdvisor) Ask(q feasible.Question) feasible.Answer {
	a.questions = append(a.questions, q)
	if slices.Contains(a.cannot[q.SID], q.To) {
		reason := feasible.Reason{Verdict: feasible.No, Subject: feasible.Storage, Text: "storage 'san' is not enabled there"}
		return feasible.Answer{Verdict: feasible.No, Reasons: []feasible.Reason{reason}}
	}
	return feasible.Answer{Verdict: feasible.Unknown, NoReplica: slices.Contains(a.noReplica[q.SID], q.To)}
}

func (a *fakeAdvisor) WhyMayRun(ha.SID, string, ha.Epoch) string { return a.unrest }
func (a *fakeAdvisor) Spent() bool                               { return a.spent }

func (a *fakeAdvisor) Inactive(ha.SID, string) []string { return a.inactive }

func (a *fakeAdvisor) FreeMemory(string) (bytes int64, known bool) {
	a.memoryReads++
	return 0, false
}

func (*fakeAdvisor) MemoryNeed(ha.SID, string) int64  { return 0 }
func (*fakeAdvisor) InNodeReport(ha.SID, string) bool { return true }
