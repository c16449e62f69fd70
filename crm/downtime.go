package crm

import (
	"cmp"

	"pveha/crm/decide"
	"pveha/internal/ha"
)

// notifyOfDownGuests notifies the administrator of guests that stay down, unless an LRM does so. See package downtime.
func (m *Manager) notifyOfDownGuests(in *decide.Inputs) {
	if in.Extra || !m.downtime.Due(m.env.Monotonic()) {
		return
	}
	online := make(map[string]bool, len(in.Nodes.Members))
	for node, member := range in.Nodes.Members {
		online[node] = member.Online
	}
	if n, due := m.downtime.Check(roundSource{m.env, in, m.file}, online, nil); due {
		m.env.Announce(Notice{Master: m.env.NodeName(), Type: decide.NoticeHealth, Subject: n.Subject, Text: n.Text})
	}
}

// roundSource answers from what a round has already read and decided.
type roundSource struct {
	Env
	in   *decide.Inputs
	file *statusFile
}

func (r roundSource) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	return r.in.Services, "", nil
}

func (r roundSource) ReadManagerStatus() (*ha.ManagerStatus, error) {
	status := *r.file.status.WithWaits(r.file.waits)
	status.Timestamp = r.in.Now
	return &status, nil
}

func (r roundSource) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	return cmp.Or(r.in.Nodes.LRMs[node], &ha.LRMStatus{}), nil
}
