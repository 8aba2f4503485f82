package memory

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestFreeMemoryOfControlGroups(t *testing.T) {
	const none = "9223372036854771712" // no limit, in version 1
	type files map[string]string
	for name, tt := range map[string]struct {
		cgroup, swapKB string
		files          files
		want           int64
	}{
		"others use a part": {"0::/", "0", files{
			"memory.max": "9000", "memory.stat": "anon 3000\nfile 5000\nshmem 1000",
		}, 5000},
		"page cache is free": {"0::/", "0", files{
			"memory.max": "9000", "memory.stat": "anon 0\nfile 9000",
		}, 9000},
		"siblings fill the parent": {"0::/a/b:c", "0", files{
			"a/memory.max": "9000", "a/memory.stat": "anon 8000", "a/b:c/memory.max": "5000",
		}, 1000},
		"over the limit": {"0::/", "0", files{"memory.max": "9000", "memory.stat": "anon 9500"}, 0},
		"others fit into swap": {"0::/", "99", files{
			"memory.max": "9000", "memory.stat": "anon 8000", "memory.swap.max": "max",
		}, 9000},
		"the group may not swap": {"0::/a", "99", files{
			"memory.max": "9000", "memory.stat": "anon 8000", "a/memory.swap.max": "0",
		}, 1000},
		"the group has little swap left": {"0::/", "99", files{
			"memory.max": "9000", "memory.stat": "anon 8000",
			"memory.swap.max": "3000", "memory.swap.current": "2000",
		}, 2000},
		"the swap limit was lowered below its use": {"0::/", "99", files{
			"memory.max": "9000", "memory.stat": "anon 8000",
			"memory.swap.max": "0", "memory.swap.current": "2000",
		}, 1000},
		"version 1, nested": {"5:cpu:/other\n4:blkio,memory:/job/task\n0::/", "0", files{
			"memory/memory.limit_in_bytes": none, "memory/job/task/memory.limit_in_bytes": none,
			"memory/job/memory.limit_in_bytes":   "9000",
			"memory/job/memory.stat":             "rss 1\ntotal_rss 2000\ntotal_shmem 1000",
			"memory/other/memory.limit_in_bytes": "10",
		}, 6000},
		"version 1, limited above the container": {"4:memory:/task/container", "0", files{
			"memory/memory.limit_in_bytes": none,
			"memory/memory.stat":           "hierarchical_memory_limit 9000\ntotal_rss 2000",
		}, 7000},
		"version 1, with swap": {"4:memory:/job", "99", files{
			"memory/memory.limit_in_bytes": none, "memory/memory.memsw.limit_in_bytes": none,
			"memory/job/memory.limit_in_bytes":       "9000",
			"memory/job/memory.memsw.limit_in_bytes": "12000",
			"memory/job/memory.stat":                 "total_rss 8000\ntotal_swap 1000",
		}, 3000},
		"no limit": {"0::/../outside", "0", files{"memory.stat": "anon 8000"}, unlimited},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(tt.cgroup + "\n")},
			"proc/meminfo":     {Data: []byte("SwapFree: " + tt.swapKB + " kB\n")},
		}
		for file, text := range tt.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		require.Equal(t, tt.want, Available(root), name)
	}
}
