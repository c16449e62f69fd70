package process

import (
	"context"
	"os/exec"
	"syscall"
	"time"
)

// GroupCommand is [exec.CommandContext] for a program that may have children. The program runs in the root directory
// and leads a new process group. When ctx ends, the whole group is killed. Once the program has exited, Wait allows
// one second for a child that keeps the output open.
func GroupCommand(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	return cmd
}
