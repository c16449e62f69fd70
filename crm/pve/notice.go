package pve

import (
	"cmp"
	"context"
	"fmt"

	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/node/notify"
)

// noticeTemplate is the template for a notice. The package installs it from node/notify/templates.
const noticeTemplate = "pve-ha-go-notice"

// Announce writes a notice to the cluster log and sends it as a notification. A failure is logged.
func (c *CRM) Announce(n crm.Notice) { c.announce(c.Context(), n) }

func (c *CRM) announce(ctx context.Context, n crm.Notice) {
	c.notifications.Send(notify.Message{
		Template: noticeTemplate, Severity: "error", Data: n,
		Fields: map[string]string{"type": cmp.Or(n.Type, "ha-command"), "hostname": n.Master},
		Node:   n.Master, Summary: n.Subject,
	})
	if err := c.Files.LogError(ctx, "pve-ha-crm", n.Text); err != nil {
		c.Logf(ha.LevelWarning, "%v", err)
	}
}

// helpWanted has the values for both templates. The fencing template would wrongly say that the
// guests are being recovered.
type helpWanted struct {
	nodestate.FenceNotification

	Title string `json:"subject"`
	Text  string `json:"text"`
}

func callForHelp(n nodestate.FenceNotification) helpWanted {
	const named = 20
	return helpWanted{
		FenceNotification: n,
		Title:             fmt.Sprintf("HA needs the administrator: confirm that node '%s' is off", n.FailedNode),
		Text:              platform.Sprintf("These {guests} are not recovered: %s. Their %s.", ha.Some(n.Waiting, named), n.Subject),
	}
}
