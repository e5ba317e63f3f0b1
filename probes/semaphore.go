package probes

import (
	"fmt"
	"strconv"
	"strings"

	"storebench/internal/nats/natsfs"
)

// ParseSemaphore reads a value of io-semaphore: a number of I/O slots, or a
// version of nats-server ("2.12.12"), which stands for the slots that such a
// server takes by itself on a machine with so many CPUs. The note says
// whose slots they are; it is empty for a number.
func ParseSemaphore(value string, cpus int) (slots int, note string, err error) {
	if !strings.ContainsRune(value, '.') {
		slots, err = strconv.Atoi(value)
		if err != nil {
			return 0, "", fmt.Errorf("io-semaphore %q is neither a number nor a version of nats-server", value)
		}
		return slots, "", nil
	}
	slots, note, err = natsfs.SlotsOf(value, cpus)
	return slots, strings.TrimSuffix("nats-server "+value+": "+note, ": "), err
}
