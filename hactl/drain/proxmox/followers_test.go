package proxmox

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunDoesNotAwaitTheTaskThatFollowsIt(t *testing.T) {
	startsTask := regexp.MustCompile(`RunTask::start\('(\w+)'`)
	for _, module := range []string{"Cluster", "Drain"} {
		source, err := os.ReadFile("../../../web/perl/PVEHAGo/Web/API/" + module + ".pm")
		require.NoError(t, err)
		calls := startsTask.FindAllStringSubmatch(string(source), -1)
		require.NotEmpty(t, calls)
		for _, call := range calls {
			for _, task := range recordedTasks(t, ":vzdump:151:", ":"+call[1]+"::") {
				require.NotContains(t, task.What, call[1])
			}
		}
	}
}
