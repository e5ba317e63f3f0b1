//go:build !linux

package measure

import "time"

// machine shows nothing here: only Linux tells these figures without special
// rights. A Context then holds the garbage collector's alone.
type machine struct{ devices []string }

func thisMachine() machine { return machine{} }

func (machine) software() bool { return true }

func (machine) secondsOf([]int) float64 { return 0 }

func (machine) onward(*serving) *uint64 { return nil }

func (machine) read([]string, []int, *sample) {}

// Completions tells of none: only Linux shows what a device has completed.
func Completions(string) func() (uint64, bool) { return func() (uint64, bool) { return 0, false } }

// ThreadCPUWait is 0: only Linux tells for how long a thread had no CPU.
func ThreadCPUWait() time.Duration { return 0 }

func (machine) withheld() withheldCounters { return withheldCounters{steal: -1, quota: -1} }

func nap(d time.Duration) { time.Sleep(d) }

type serving struct{}

func newServing(Servers) *serving { return nil }

func (*serving) seconds() float64 { return 0 }
