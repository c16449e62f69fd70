package launch

import (
	"testing"

	"pveha/internal/ha"
	"pveha/internal/journal"

	"github.com/stretchr/testify/require"
)

func TestJournalEntriesHaveTheNewState(t *testing.T) {
	for text, want := range map[string]string{
		"status change slave => master":                                                       "master",
		"node 'node3': state changed from 'unknown' => 'fence'":                               "fence",
		"service 'vm:100': state changed from 'started' to 'migrate'  (node = a, target = b)": "migrate",
		"service 'vm:100': state changed from 'fence' to 'recovery'":                          "recovery",
		"successfully acquired lock 'ha_manager_lock'":                                        "",
		"got crm command: migrate vm:100 node2":                                               "",
		"":                                                                                    "",
	} {
		require.Equal(t, want, newState(text), text)
	}
}

func TestLevelsHaveTheirSyslogNumbers(t *testing.T) {
	for level, want := range map[ha.Level]journal.Priority{
		ha.LevelErr: 3, ha.LevelWarning: 4, ha.LevelNotice: 5, ha.LevelInfo: 6, ha.LevelDebug: 7, "other": 6,
	} {
		require.Equal(t, want, priority(level), level)
	}
}
