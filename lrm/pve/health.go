package pve

import (
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/health"
	"pveha/node/notify"
)

// Probe checks the health of local guests in the background. *probe.Probe implements it.
type Probe interface {
	// PollAgent, Examine and TakeObservations are described at [lrm.HealthProber].
	PollAgent(sid ha.SID) bool
	Examine(requests []health.Request)
	TakeObservations() []health.Observation
	// Changed is readable when an agent that was waited for has answered, or an observation is urgent.
	Changed() <-chan struct{}
}

// PollAgent implements [lrm.HealthProber].
func (l *LRM) PollAgent(sid ha.SID) bool {
	return l.probe != nil && supervise.Ask(supervise.Health, func() bool { return l.probe.PollAgent(sid) })
}

// Examine implements [lrm.HealthProber].
func (l *LRM) Examine(requests []health.Request) {
	if l.probe != nil {
		supervise.Call(supervise.Health, func() { l.probe.Examine(requests) })
	}
}

// TakeObservations implements [lrm.HealthProber].
func (l *LRM) TakeObservations() []health.Observation {
	if l.probe == nil {
		return nil
	}
	return supervise.Ask(supervise.Health, l.probe.TakeObservations)
}

// PublishedHealth implements [lrm.HealthReports].
func (l *LRM) PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error) {
	status, err := l.ReadLRMStatus(node)
	if err != nil {
		return nil, err
	}
	return status.Health, nil
}

// alertTemplate is the template for an alert. The package installs it from node/notify/templates.
const alertTemplate = "pve-ha-go-health"

// alert has the values of that template.
type alert struct {
	Subject string `json:"subject"`
	Text    string `json:"text"`
	Node    string `json:"node"`
}

// Alert implements [lrm.HealthReports]. It also writes to the cluster log. A failure is logged.
func (l *LRM) Alert(subject, text string) { l.alert("ha-health", subject, text) }

// AlertFencing implements [lrm.HealthReports].
func (l *LRM) AlertFencing(subject, text string) { l.alert("fencing", subject, text) }

func (l *LRM) alertMessage(kind, subject, text string) notify.Message {
	node := l.NodeName()
	return notify.Message{
		Template: alertTemplate, Severity: "error", Data: alert{subject, text, node},
		Fields: map[string]string{"type": kind, "hostname": node}, Node: node, Summary: subject,
	}
}

func (l *LRM) alert(kind, subject, text string) {
	l.notifications.Send(l.alertMessage(kind, subject, text))
	l.logging.Go(supervise.ClusterLog, func() {
		if err := l.Files.LogError(l.Context(), "pve-ha-lrm", subject); err != nil {
			l.Logf(ha.LevelWarning, "%v", err)
		}
	})
}

// Close cancels all waits and calls, and then closes the notification queue.
func (l *LRM) Close() {
	l.Node.Close()
	l.logging.Wait()
	l.notifications.Close()
}
