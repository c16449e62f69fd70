package fuzz

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go reports the end of the fuzzing time as a failure. run.sh must ignore this failure
// and no others. Both outputs are from Go 1.26.
func TestRunDistinguishesTimeLimitFromFailure(t *testing.T) {
	for name, c := range map[string]struct {
		output string
		passes bool
	}{
		"end of the time": {"fuzz: elapsed: 7s, execs: 9 (0/sec), new interesting: 1 (total: 3)\n" +
			"--- FAIL: FuzzIt (7.01s)\n    context deadline exceeded\nFAIL\nexit status 1\nFAIL\tpveha/fuzz\t7.034s\n", true},
		"failure": {"--- FAIL: FuzzIt (0.03s)\n    --- FAIL: FuzzIt (0.00s)\n        it_test.go:9: context deadline exceeded\n    \n" +
			"    Failing input written to testdata/fuzz/FuzzIt/771e938e4458e983\nFAIL\nexit status 1\nFAIL\tpveha/fuzz\t0.030s\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			// A stand-in for the go command, which lists the targets first.
			standIn := filepath.Join(t.TempDir(), "go")
			require.NoError(t, os.WriteFile(standIn, []byte(`#!/bin/sh
if [ "$2" = -list ]; then printf 'FuzzIt\nok  \tpveha/fuzz\t0.1s\n'; exit; fi
printf %s "$OUTPUT"
exit 1
`), 0o755))
			cmd := exec.Command("./run.sh", "1s")
			cmd.Env = append(os.Environ(), "GO="+standIn, "OUTPUT="+c.output)
			said, err := cmd.CombinedOutput()
			require.Equal(t, c.passes, err == nil, "%s", said)
		})
	}
}
