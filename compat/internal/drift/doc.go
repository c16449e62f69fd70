// Package drift compares a checkout of pve-ha-manager with the release that this
// project is equal to. It runs the tests published with the Perl stack, and lists what is
// new, what differs, and which files have changed. For a checkout of a package that runs
// ha-manager, it lists the calls that compat/internal/callers does not know.
//
// The file known.txt has one line for each file and test of the last compared release,
// with a digest of its content. It has the ten scenarios of 5.2.8 that could be had, seven
// of them with small input files taken from other tests. The lines of source files are from
// 5.2.5 or 5.2.0. So a checkout of 5.2.8 shows some files and scenarios as changed.
package drift
