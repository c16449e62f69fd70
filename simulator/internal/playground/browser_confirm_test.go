//go:build browser

package playground

import "testing"

// A guest becomes a service again on a node that is off. It waits until the administrator confirms that.
func TestUserConfirmsFencing(t *testing.T) {
	browser := newBrowser(t)
	p := browser.visit(t, serve(t, t.TempDir()).address, 1280, 720)
	const (
		row    = `#guestrows tr:first-child`
		wanted = row + " select"
		text   = "document.querySelector('" + row + "').innerText"
	)
	p.speed("100")
	p.waitFor(allRun)
	p.waitFor(text + `.includes('node1')`)
	p.choose(wanted, "ignored")
	p.waitFor(`document.querySelector('#log').innerText.includes('removing stale service')`)
	p.click(`#card-node1 [aria-label="Power of node1"]`)
	p.waitFor(node("node1") + `.includes('off')`)
	p.choose(wanted, "started")
	p.waitFor(text + `.includes('waiting for proof') && ` + text + `.includes('ha-manager fence confirm node1')`)
	p.picture("6-waiting")
	p.click(`#card-node1 [aria-label="More of node1"]`)
	p.click("#confirmoff")
	p.waitFor(allRun + ` && !` + text + `.includes('node1')`)
}
