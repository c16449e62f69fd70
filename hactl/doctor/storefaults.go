package doctor

import "pveha/node/hang"

func storeFaults(x *exam) {
	for _, f := range x.StoreFaults {
		text := f.Text
		if f.Node == x.Node && x.HasOldFiles() {
			text += ". The checks of the other nodes and of the resources were left out"
		}
		x.say("%s", text).on(f.Node).do(f.Remedy)
	}
}

// hangsLocally reports whether the finding about pmxcfs explains why nothing could be read.
func (f *Facts) hangsLocally() bool { return f.StoreFault(f.Node).Condition == hang.Hung }

// hasBrokenStore reports whether the finding about the pmxcfs of a node explains the silence of its LRM.
func (f *Facts) hasBrokenStore(node string) bool {
	c := f.StoreFault(node).Condition
	return c.Endangers() || c == hang.Detached
}
