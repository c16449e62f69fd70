package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/drill"
)

// The daemon does not link package drill.
func TestFilesOfTheDrillAreExamined(t *testing.T) {
	require.Subset(t, examinedFiles, []string{drill.DefaultFiles.Armed, drill.DefaultFiles.Record})
}
