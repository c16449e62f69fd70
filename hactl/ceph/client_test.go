package ceph_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// installProgram makes a shell script the only ceph in PATH.
func installProgram(t *testing.T, script string) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ceph"), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	t.Setenv("PATH", dir)
}

func TestProgram(t *testing.T) {
	const call = "'ceph osd dump'"
	const silent = "exec /bin/sleep 3600"
	for name, c := range map[string]struct {
		script  string
		timeout time.Duration
		want    string
	}{
		"answers":     {script: `[ "$*" = "osd dump --format json" ] && echo dumped >&2 && echo '{"osds":[]}'`},
		"is silent":   {script: silent, timeout: time.Millisecond, want: call + " has not answered within 1ms"},
		"is killed":   {script: "kill -9 $$", want: "cannot run " + call + ": signal: killed"},
		"has no text": {script: "exit 5", want: call + " has failed: exit status 5"},
		"has no key": {
			script: "echo 'auth: unable to find a keyring' >&2; echo '[errno 13] RADOS permission denied' >&2; exit 13",
			want:   call + " has failed: [errno 13] RADOS permission denied",
		},
	} {
		t.Run(name, func(t *testing.T) {
			installProgram(t, c.script)
			_, err := ceph.Client{Timeout: c.timeout}.WithoutNoout(t.Context(), []int{1})
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.EqualError(t, err, c.want)
		})
	}
	t.Run("ends with its context", func(t *testing.T) {
		installProgram(t, silent)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err := ceph.Client{Timeout: time.Hour}.MayStop(ctx, "n1")
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
	t.Run("is not installed", func(t *testing.T) {
		t.Setenv("PATH", t.TempDir())
		_, err := ceph.Client{}.MayStop(t.Context(), "n1")
		require.ErrorContains(t, err, "cannot run 'ceph node ls'")
	})
}
