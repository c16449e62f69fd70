package linkwatch

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
)

// uplinkFile passes [evaluation.hadUplink] on to the next process. The file is in memory, because a boot creates the
// bridges anew. Without a path, nothing is passed on.
type uplinkFile struct {
	path    string
	log     func(ha.Entry)
	content map[string]pastUplink
	failing bool // the last save has failed, and was logged
}

// load returns what the previous process has saved.
func (f *uplinkFile) load() map[string]pastUplink {
	if f.path == "" {
		return nil
	}
	text, err := ownfile.Read(f.path)
	if err == nil {
		err = json.Unmarshal(text, &f.content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.content = nil
		f.log(linkLine(ha.LevelWarning, "ignoring %s, so an uplink port that is already lost may not be reported - %v", f.path, err))
	}
	return f.content
}

// save writes the file if its content has changed. It keeps the map.
func (f *uplinkFile) save(uplinks map[string]pastUplink) {
	if f.path == "" || maps.Equal(f.content, uplinks) {
		return
	}
	text, _ := json.Marshal(uplinks) // it has only strings and booleans
	err := ownfile.WriteSynced(f.path, text)
	if err == nil {
		f.content = uplinks
	} else if !f.failing {
		f.log(linkLine(ha.LevelWarning, "unable to save %s - %v", f.path, err))
	}
	f.failing = err != nil
}
