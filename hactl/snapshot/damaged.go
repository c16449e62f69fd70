package snapshot

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Unknown is shown in place of what a damaged file would say.
const Unknown = "unknown"

// DamagedFile is a status file that cannot be parsed.
type DamagedFile struct {
	File  string `json:"file" doc:"Path of the file."`
	Line  int    `json:"line" doc:"Line in the file, from 1."`
	Cause string `json:"cause" doc:"What is wrong there."`
}

func (d DamagedFile) String() string { return fmt.Sprintf("%s line %d (%s)", d.File, d.Line, d.Cause) }

func (s *Snapshot) isDamaged(name string) bool {
	return slices.ContainsFunc(s.Damaged, func(e *ha.StatusError) bool { return e.File == Path(name) })
}

// ManagerDamaged reports whether the status of the master cannot be parsed.
func (s *Snapshot) ManagerDamaged() bool { return s.isDamaged(store.ManagerStatusFile) }

// LRMDamaged reports the same of the LRM of a node.
func (s *Snapshot) LRMDamaged(node string) bool { return s.isDamaged(store.LRMStatusFile(node)) }

// DamagedFiles returns all status files that cannot be parsed.
func (s *Snapshot) DamagedFiles() (files []DamagedFile) {
	for _, e := range s.Damaged {
		files = append(files, DamagedFile{e.File, e.Line, e.SyntaxError.Error()})
	}
	return files
}
