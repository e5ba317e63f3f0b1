package cli

import (
	"strings"
	"testing"
)

func TestHelmValuesKeepTheMemoryOfTheUser(t *testing.T) {
	t.Parallel()
	const load = "plan --requirements -v --streams 32 --consumers 32 --rate 16 --size 128KiB --stored 8GB " +
		"--volume-type gp3 --volume-size 20GiB "
	for flags, want := range map[string][]string{
		"--memory-limit 8GiB":                   {"limits: {memory: 8192Mi}", "{GOMEMLIMIT: 6144MiB}"},
		"--memory-limit 8GiB --gomemlimit 7GiB": {"limits: {memory: 8192Mi}", "{GOMEMLIMIT: 7168MiB}"},
		"--gomemlimit 6GiB":                     {"limits: {memory: 8192Mi}", "{GOMEMLIMIT: 6144MiB}"},
		// This GOMEMLIMIT would let garbage fill the container.
		"--memory-limit 6GiB --gomemlimit 6GiB": {"limits: {memory: 6144Mi}", "{GOMEMLIMIT: 4608MiB}"},
	} {
		out, _ := executeRoot(t, strings.Fields(load+flags)...) // the error is the verdict
		for _, value := range want {
			if !strings.Contains(out, value) {
				t.Errorf("%s: the Helm values lack %q", flags, value)
			}
		}
	}
}
