package recorder

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
)

// memoryCap returns how much memory the limits of the process and of its control groups allow.
func memoryCap(root fs.FS) int64 {
	number := func(name string) (int64, bool) {
		text, _ := fs.ReadFile(root, name) // most do not exist
		first, _, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
		n, err := strconv.ParseInt(first, 10, 64)
		return n, err == nil
	}
	most := int64(math.MaxInt64)
	pages, _ := number("proc/self/statm") // Go reserves many addresses that it does not use
	for resource, taken := range map[int]int64{syscall.RLIMIT_DATA: 0, syscall.RLIMIT_AS: pages * int64(os.Getpagesize())} {
		var limit syscall.Rlimit
		if syscall.Getrlimit(resource, &limit) == nil && limit.Cur < math.MaxInt64 {
			most = min(most, int64(limit.Cur)-taken)
		}
	}
	files := map[string]string{"": "memory.max", "memory": "memory.limit_in_bytes"} // by controller, in versions 2 and 1
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controller, group, _ := strings.Cut(line, ":")
		for last := ""; files[controller] != "" && group != last; last, group = group, path.Dir(group) {
			if limit, found := number(path.Join("sys/fs/cgroup", controller, group, files[controller])); found {
				most = min(most, limit)
			}
		}
	}
	return most
}
