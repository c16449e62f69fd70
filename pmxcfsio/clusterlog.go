package pmxcfsio

import (
	"cmp"
	"context"
	"strings"

	"pveha/internal/ha"
	"pveha/pmxcfsio/ipcc"
)

// clusterLogger is an [IPC] that can write to the cluster log, as *ipcc.Client can.
type clusterLogger interface {
	Log(ctx context.Context, entry ipcc.LogEntry) error
}

// priorities are the numbers of syslog.
var priorities = map[ha.Level]uint8{ha.LevelErr: 3, ha.LevelWarning: 4, ha.LevelNotice: 5, ha.LevelInfo: 6, ha.LevelDebug: 7}

// LogError writes an error to the cluster log, see [FS.Log].
func (f *FS) LogError(ctx context.Context, tag, text string) error {
	return f.Log(ctx, tag, ha.Entry{Level: ha.LevelErr, Text: text})
}

// Log writes a line to the cluster log, which the web interface shows on all nodes. tag is
// the name of the program. Without the IPC the error is [ErrNoIPC].
func (f *FS) Log(ctx context.Context, tag string, line ha.Entry) error {
	priority := cmp.Or(priorities[line.Level], priorities[ha.LevelInfo])
	logger, ok := f.cfg.IPC.(clusterLogger)
	if !ok {
		return &Error{Op: "write to", Name: "the cluster log", Kind: ErrNoIPC, Err: errUnanswered}
	}
	_, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) {
		return nil, logger.Log(ctx, ipcc.LogEntry{Priority: priority, Ident: "root@pam", Tag: tag, Message: unescaped(line.Text)})
	})
	if err != nil {
		return failure("write to", "the cluster log", err)
	}
	return nil
}

// unescaped returns a text in which pmxcfs has nothing to escape. It puts a message into JSON without
// escaping a backslash, and cuts a long one even within an escape. Then no node can read the log.
func unescaped(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '"':
			return '\''
		case r == '\\' || r < ' ' || r > '~':
			return '?'
		}
		return r
	}, strings.ReplaceAll(text, `\"`, `"`))
}
