package probes

import (
	"fmt"
	"strconv"
	"strings"

	"storebench/internal/nats/natsfs"
)

// ParseSemaphore parses a value of io-semaphore. It is either a size, or a nats-server version
// ("2.12.12") that stands for that version's default on a machine with the given CPUs. For a
// version, note explains the size.
func ParseSemaphore(value string, cpus int) (size int, note string, err error) {
	if !strings.ContainsRune(value, '.') {
		size, err = strconv.Atoi(value)
		if err != nil {
			return 0, "", fmt.Errorf("io-semaphore %q is not a number or a nats-server version", value)
		}
		return size, "", nil
	}
	size, note, err = natsfs.DefaultSemaphoreSize(value, cpus)
	return size, strings.TrimSuffix("nats-server "+value+": "+note, ": "), err
}
