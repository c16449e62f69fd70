package view

import (
	"fmt"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Logf writes a line to the journal. sid may be "".
func (r *Round) Logf(level ha.Level, sid ha.SID, format string, args ...any) {
	r.env.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

// LogProblem logs an error of the environment. An extra round logs it only if it is new.
func (r *Round) LogProblem(level ha.Level, sid ha.SID, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.Full || !r.logged[text] {
		r.Logf(level, sid, "%s", text)
	}
	r.logged[text] = true
}

// ResetLoggedProblems makes every error a new one.
func (r *Round) ResetLoggedProblems() { clear(r.logged) }

// Duration formats a time as 24h, 4m15s or 55s.
func Duration(seconds ha.Epoch) string {
	text := (time.Duration(seconds) * time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
