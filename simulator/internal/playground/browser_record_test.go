//go:build browser

package playground

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	recorded "pveha/internal/history"
)

// visitRecord opens the page of a record.
func visitRecord(t *testing.T, path string) (*served, *user) {
	t.Helper()
	browser := newBrowser(t)
	s := serve(t, t.TempDir(), openRecord(t, path))
	return s, browser.visit(t, s.address, 1280, 720)
}

// read clicks the first line of the log that has a text.
func (p *user) read(text string) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`([...document.querySelectorAll('#log button')].find(b => b.textContent.includes(%q)).click(), true)`, text))
	value[bool](p, `new Promise(done => requestAnimationFrame(() => done(true)))`)
}

// The administrator reads how a node was lost, asks why a guest went where it did, and tries the night with that node up.
func TestUserReadsRecord(t *testing.T) {
	s, p := visitRecord(t, failover)
	const row = `#guestrows [data-sid="vm:100"]`
	p.read("node2 is to be fenced")
	moment := (s.record.after(t, timeline.Fencing) - 5000).Time().Format("2006-01-02 15:04:05")
	require.Equal(t, moment, p.text("#now"), "the wall clock of that night")
	require.Contains(t, p.text("#card-node2"), "fence")
	require.Contains(t, p.text(row), "fence")
	require.NotRegexp(t, `\[object|undefined|NaN|null`, p.text("body"))
	require.Empty(t, value[[]string](p, cutOff))
	require.Empty(t, value[[]string](p, scrolls))

	p.read("vm:100 recovered")
	require.Contains(t, p.text(row), "node1")
	p.press(row, "Explain")
	p.waitFor(`document.querySelector('#sheet').innerText.includes('is here')`)
	require.Contains(t, p.text("#sheet"), "node2 fenced")
	require.Contains(t, p.text("#sheet"), "are assumed")
	p.picture("history-explained")
	p.keys("\x1b")

	p.read("node2 is to be fenced")
	p.click("#branch")
	p.click(`#form input[value=node2]`)
	p.picture("history-branch")
	p.press("#form", "Simulate")
	p.awaitPage(`document.querySelector('#notestext')?.innerText.includes('with 3 of 3 nodes up')`)
	p.waitFor(allRun + ` && ` + node("node2") + `.includes('online')`)
	require.Contains(t, p.text(row), "node2")
	p.picture("history-branched")

	p.click("#tohistory")
	p.awaitPage(fmt.Sprintf(`document.querySelector('#now')?.innerText === %q`, moment))
	require.Contains(t, p.text("#card-node2"), "fence")
}

// The picture in docs/tasks/history.md. Its record is from a cluster of containers.
func TestRecordedFailoverIsShown(t *testing.T) {
	_, p := visitRecord(t, "../../../testbed/e2e/testdata/failover.history")
	p.read("vm:100 recovered")
	require.Contains(t, p.text("#card-n1"), "lost")
	require.Contains(t, p.text(`#guestrows [data-sid="vm:100"]`), "n3")
	require.Contains(t, p.text("#health"), "2/3 nodes")
	p.picture("history")
}

func TestGapIsShownAsAGap(t *testing.T) {
	const odd = `<img src=x onerror=alert(1)>`
	_, p := visitRecord(t, changedRecord(t, func(events []recorded.Event) []recorded.Event {
		events = slices.DeleteFunc(events, func(e recorded.Event) bool { return e.By != "node2/lrm" })
		command := recorded.CommandEvent(odd)
		command.By, command.Time = "node2/lrm", events[len(events)-1].Time
		return append(events, command)
	}))
	require.Contains(t, p.text("#log"), odd, "text stays text")
	p.read("gap in the record of node2")
	p.picture("history-gap")
	require.Contains(t, p.text("#health"), "gap")
	require.True(t, value[bool](p, rowsSay(`r.children[2].innerText === 'not recorded'`)))
	require.True(t, value[bool](p, `document.querySelector('#branch').disabled`))
	require.Empty(t, p.axe())
}

func TestAxeFindsNothingInARecord(t *testing.T) {
	_, p := visitRecord(t, failover)
	p.read("vm:100 recovered")
	for _, scheme := range []string{"light", "dark"} {
		p.scheme(scheme)
		for _, open := range []string{"#tab-rules", "#tab-log", "#branch", "#help", "#guestrows button.link"} {
			p.show(open)
			if open == "#guestrows button.link" {
				p.waitFor(`document.querySelector('#sheet').innerText.includes('is here')`)
			}
			assert.Empty(t, p.axe(), "%s %s", scheme, open)
		}
	}
}
