// Package corpus reads recorded scenarios from disk and shows how a result
// differs from what was recorded.
//
// A scenario is a folder that holds a file named cmdlist, or a .txtar archive of such a
// folder. Other recordings are files of JSON, one in each line. The package only reads.
// It does not interpret the files, and it links no test code, so commands can use it
// too.
package corpus
