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
