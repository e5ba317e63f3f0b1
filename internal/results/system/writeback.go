package system

import "time"

// WritebackAge returns the age at which the kernel of h writes dirty pages back, or 0 if that was not recorded.
func (h Host) WritebackAge() time.Duration {
	const centisecond = 10 * time.Millisecond
	return time.Duration(h.Writeback["dirty_expire_centisecs"]) * centisecond
}
