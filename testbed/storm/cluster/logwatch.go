package cluster

// logWatch is an action that waits for a line of the journal.
type logWatch struct {
	text   string
	action func() // nil if nothing waits
	due    bool   // the line was logged, so processes yield to the action at their next call
}

// WhenLogged calls action after the next line that contains text, before any process makes another call. Only one
// action can wait at a time.
func (c *Cluster) WhenLogged(text string, action func()) {
	c.logWatch = logWatch{text: text, action: action}
}

func (c *Cluster) matchLogWatch(line Line) {
	action := c.logWatch.action
	if action == nil || !line.Contains(c.logWatch.text) {
		return
	}
	c.logWatch = logWatch{due: true}
	c.Loop.After(0, func() {
		c.logWatch.due = false
		action()
	})
}
