package fenceagent

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
)

func runner(t *testing.T) *Runner {
	dir, err := filepath.Abs("testdata")
	require.NoError(t, err)
	return &Runner{Dirs: []string{dir}}
}

func call(action fence.AgentAction, args ...string) fence.Call {
	return fence.Call{FenceCommand: hacfg.FenceCommand{Agent: "fence_test", Args: args}, Action: action, Timeout: 600}
}

func TestAgentRun(t *testing.T) {
	t.Run("only a clear off is off", func(t *testing.T) {
		r := runner(t)
		require.Equal(t, fence.Answer{}, r.Run(t.Context(), call(fence.Status, "plug=on")))
		require.Equal(t, fence.Answer{Off: true}, r.Run(t.Context(), call(fence.Status, "plug=off")))
		for _, c := range []fence.Call{call(fence.Status, "plug=misuse"), call(fence.Status, "plug=crash"), call(fence.Off, "plug=off")} {
			answer := r.Run(t.Context(), c)
			require.Error(t, answer.Err, c)
			require.False(t, answer.Off, c)
		}
	})

	t.Run("what is not understood is not run", func(t *testing.T) {
		for arg, want := range map[string]string{
			"plg=secret": "unknown parameter 'plg'", "secret": "needs quotes", "password": "needs a value", "p=secret\naction=off": "line break",
		} {
			err := runner(t).Run(t.Context(), call(fence.Status, "plug=off", arg)).Err
			require.ErrorContains(t, err, want)
			require.NotContains(t, err.Error(), "secret")
		}
		for agent, want := range map[string]string{"/bin/true": "not the name", "fence_/../fence_test": "not the name", "fence_none": "not installed"} {
			_, err := runner(t).Describe(t.Context(), agent)
			require.ErrorContains(t, err, want)
		}
	})

	t.Run("agent that hangs has failed", func(t *testing.T) {
		c := call(fence.Status, "plug=hang", "ip=/dev/null")
		c.Timeout = 1
		require.ErrorContains(t, runner(t).Run(t.Context(), c).Err, "no answer within 1 s")
	})

	t.Run("secret that cannot be hidden is refused", func(t *testing.T) {
		meta := &Metadata{Name: "fence_vmware", Parameters: []Parameter{{Name: "password"}, {Name: bmcKey}}}
		for arg, want := range map[string]string{
			"password=1234": "use fence_vmware_rest", "hexadecimal_kg=12340056": "another key", "hexadecimal_kg=12345": "pairs",
		} {
			_, _, err := meta.Option(arg)
			require.ErrorContains(t, err, want)
			require.NotContains(t, err.Error(), "1234")
		}
	})
}

func TestOptionsGoToStandardInput(t *testing.T) {
	c := call(fence.Status, "o=reboot", "ipaddr=old", "a=x=y", "x", "v", "power-wait=1", "passwd= top secret", "n=echo")
	require.EqualError(t, runner(t).Run(t.Context(), c).Err,
		`fence_test: 0 arguments: action=status ip=x=y password="***" plug=echo power_wait=1 ssh=1 (exit status 1)`)
}

func TestCancelKillsTheChildrenToo(t *testing.T) {
	r, pipe, ended := runner(t), filepath.Join(t.TempDir(), "pipe"), false
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	c := call(fence.Off, "plug=hang", "ip="+pipe)
	c.Node = "n"
	run := r.Start(t.Context(), parsed(t, "device d fence_test plug=hang\nconnect d node=n ip="+pipe), c, func() { ended = true })
	child, err := os.Open(pipe) // waits for the child
	require.NoError(t, err)
	defer child.Close()
	_, answered := run.Answer()
	require.False(t, answered)

	run.Cancel()
	require.NoError(t, child.SetReadDeadline(time.Now().Add(5*time.Minute)))
	_, err = io.ReadAll(child) // ends with the child
	require.NoError(t, err)
	r.Wait()
	answer, _ := run.Answer()
	require.Error(t, answer.Err)
	require.True(t, ended)
}

// The test clusters show this with the real fence_ipmilan and ipmitool.
func TestIPMIToolGetsThePasswordFromAFile(t *testing.T) {
	meta := &Metadata{Parameters: []Parameter{{Name: ipmitoolPath}, {Name: "password"}, {Name: "password_script"}}}
	for _, arg := range []string{"password=top secret", "password_script=echo top secret"} {
		in, err := newInput(meta, call(fence.Off, arg, "ipmitool_path=/bin/sh"))
		require.NoError(t, err)
		t.Cleanup(in.close)
		require.NoError(t, in.hideSecrets(t.Context()))
		require.NotContains(t, in.text(1), "secret")
		require.Equal(t, "-f\ntop secret\n", throughIPMITool(t, in, "echo $0; cat $1"))
	}
}

func TestIPMIToolGetsEveryByteOfAKey(t *testing.T) {
	meta := &Metadata{Parameters: []Parameter{{Name: ipmitoolPath}, {Name: bmcKey}}}
	var all []byte
	for b := range byte(255) {
		all = append(all, b+1)
	}
	for key := range slices.Chunk(all, maxBMCKey-1) {
		in, err := newInput(meta, call(fence.Off, fmt.Sprintf("hexadecimal_kg=%x00", key), "ipmitool_path=/bin/sh"))
		require.NoError(t, err)
		t.Cleanup(in.close)
		require.NoError(t, in.hideSecrets(t.Context()))
		require.NotContains(t, in.text(1), bmcKey)
		require.Equal(t, "-K"+string(key), throughIPMITool(t, in, `printf %s "$0$IPMI_KGKEY"`))
	}
}

// throughIPMITool runs an agent that calls its ipmitool, which is a shell, with a command.
func throughIPMITool(t *testing.T, in *input, command string) string {
	agent := `eval "$(cat)"; $ipmitool_path -c "$0"; exit`
	result, err := program{path: "/bin/sh", args: []string{"-c", agent, command}, files: in.files, input: in.text}.run(t.Context())
	require.NoError(t, err)
	require.Empty(t, result.stderr)
	return result.stdout
}
