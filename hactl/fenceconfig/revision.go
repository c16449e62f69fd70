package fenceconfig

import (
	"regexp"
	"slices"
	"strconv"
)

// The digest of a listing must not depend on a secret, or a reader could test guesses with it. A comment in fence.cfg
// therefore counts the changes that a listing does not show, and the digest covers that count.
const revisionComment = "# changes of hidden values, counted by ha-manager: "

var revisionLine = regexp.MustCompile(`^` + revisionComment + `([0-9]{1,18})\s*$`)

// revision returns the count and the index of its line, or 0 and -1.
func (f *File) revision() (count int64, index int) {
	index = slices.IndexFunc(f.lines, revisionLine.MatchString)
	if index >= 0 {
		count, _ = strconv.ParseInt(revisionLine.FindStringSubmatch(f.lines[index])[1], 10, 64) // it has matched
	}
	return count, index
}

// countHiddenChange makes the digest differ after a change of hidden values alone.
func (d *Draft) countHiddenChange() {
	hasChanged := len(d.Secrets) > 0 || !slices.Equal(d.lines, d.before.lines)
	if !d.setsHidden || !hasChanged || d.List(d.cluster).Digest != d.before.List(d.cluster).Digest {
		return
	}
	count, index := d.revision()
	comment := revisionComment + strconv.FormatInt(count+1, 10)
	if index < 0 {
		d.lines = d.lines.insert(len(d.lines), comment)
	} else {
		d.lines[index] = comment + d.lines.lineEnd()
	}
}
