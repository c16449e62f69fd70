package doctor

import "pveha/node/hang"

const storeCheck = "pmxcfs"

func storeFaults(x *checkRun) {
	for _, f := range x.StoreFaults {
		text := f.Text
		if f.Node == x.Node && (x.HasOldFiles() || x.LacksMembers()) {
			text += ". The checks of the other nodes and of the resources were left out"
		}
		x.addFinding("%s", text).onNodes(f.Node).withAdvice(f.Remedy)
	}
}

// hangsLocally reports whether the finding about pmxcfs explains why nothing could be read.
func (f *Facts) hangsLocally() bool { return f.StoreFault(f.Node).Condition == hang.Hung }

// hasBrokenStore reports whether the finding about the pmxcfs of a node explains the silence of its LRM.
func (f *Facts) hasBrokenStore(node string) bool {
	c := f.StoreFault(node).Condition
	return c.Endangers() || c == hang.Detached
}

// postponeAdvice puts the remedy for a member that hangs before all other advice. Starting a node or a daemon at that
// time can reset the healthy nodes.
func (f *Facts) postponeAdvice(found *Finding) {
	hung := f.HungMembers()
	if len(hung) == 0 || found.Check == storeCheck || found.Remedy.IsZero() || found.Check == unattendedCheck {
		return
	}
	found.withAdvice(found.Remedy.String() + ". Wait with this while " + hung[0].Headline()) // as plain text, it gets no button
}
