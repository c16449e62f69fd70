//go:build e2e

package e2e

// rows finds the rows of a grid of the panels that contain all the texts.
func rows(grid string, texts ...string) element {
	found := component("hagoGrid#"+grid) + `.flatMap(grid => [...grid.querySelectorAll('.x-grid-row')])`
	for _, text := range texts {
		found = found.containing(text)
	}
	return found
}

// notedRows is like rows, but includes the notes below each row.
func notedRows(grid string, texts ...string) element {
	found := rows(grid) + `.map(row => row.closest('.x-grid-item'))`
	for _, text := range texts {
		found = found.containing(text)
	}
	return found
}

// clickMore chooses one of the secondary actions for a node.
func (b *browser) clickMore(text string) {
	b.t.Helper()
	b.click(button("More"))
	b.click(button(text))
}

// notice finds a message of a level, such as "critical", in the banner, a panel or a dialog.
func notice(level, text string) element {
	return css(".hago-notice.hago-" + level).containing(text)
}

func tab(title string) element { return css(".x-tab").containing(title) }

func field(name string) element { return component("field[name=" + name + "]") }

// invalid finds a field that is marked as wrong.
func invalid(name string) element {
	return field(name) + `.filter(input => input.matches('.x-form-invalid-field'))`
}

var (
	dialog       = component("hagoDialog")
	submitButton = component("hagoDialog #submit")
	cancelButton = component("hagoDialog #cancel")
	taskWindow   = component("proxmoxTaskViewer")
)

// submit sends the open dialog, and waits until the change has been accepted.
func (b *browser) submit() {
	b.t.Helper()
	b.pointAt(submitButton)
	b.requireFit()
	b.click(submitButton)
	b.awaitGone(dialog)
}

// closeTask closes the window of a task as soon as its log has a text.
func (b *browser) closeTask(text string) {
	b.t.Helper()
	b.await(taskWindow.containing(text))
	b.click(css(".x-window .x-tool-close"))
	b.awaitGone(taskWindow)
}

// disabled finds a button while it is disabled. A form follows its fields with a short delay.
func disabled(button element) element {
	return button + `.filter(e => e.matches('.x-btn-disabled'))`
}

func (b *browser) isDisabled(button element) bool {
	b.t.Helper()
	b.await(button)
	return eval[bool](b, button.js()+`.matches('.x-btn-disabled, .x-menu-item-disabled')`)
}

func (b *browser) openList(name string) {
	b.t.Helper()
	b.click(field(name) + `.map(input => input.closest('.x-field').querySelector('.x-form-arrow-trigger'))`)
}

// choose picks an entry from the list of a field.
func (b *browser) choose(name, entry string) {
	b.t.Helper()
	b.openList(name)
	b.click(css(".x-boundlist-item").containing(entry))
	b.click(css(".x-window-header-title")) // closes a list that allows several entries
}

// datacenterPanels lists the panels below Datacenter > HA with their main grids.
var datacenterPanels = []struct {
	itemID string
	grids  []string
}{
	{"hago-health", []string{"findings"}},
	{"hago-history", []string{"events"}},
	{"ha-fencing", []string{"nodes"}},
	{"hago-maintenance", []string{"nodes"}},
	{"hago-policies", []string{"policies"}},
}

// pin adds a strict rule, with which the guest survives neither the loss nor the maintenance of its node.
func (c *cluster) pin(guest, node string) {
	c.t.Helper()
	c.run(webNode, "ha-manager", "rules", "add", "node-affinity", "pin", "--resources", guest, "--nodes", node, "--strict", "1")
}
