package cause

import (
	"testing"
	"time"

	"storebench/results/measure"
)

func TestFind(t *testing.T) {
	type context = measure.Context
	device := func(busy, request float64) *measure.Device {
		return &measure.Device{Name: "vdb", Busy: busy, Writes: 100, WriteSeconds: request}
	}
	io := func(share float64) *measure.Pressure { return &measure.Pressure{IO: share} }
	stolen, saturated := &measure.CPU{Steal: .3}, &measure.CPU{Busy: .95, Own: .95}
	on := func(c Case, fileSystem string) Case { c.FileSystem = fileSystem; return c }
	var (
		latency   = Case{Seconds: .1, Bound: .01}
		stall     = Case{Kind: measure.Canary, Seconds: 3, Bound: 2, Max: true}
		shortfall = Case{Shortfall: true}
		limited   = Case{Seconds: .1, Bound: .05, IOLimit: "50 write IOPS"}
	)
	for name, tt := range map[string]struct {
		c       Case
		context context
		want    Name
	}{
		"nothing observed":                {latency, context{}, Unknown},
		"stolen CPU":                      {latency, context{CPU: stolen, Device: device(.3, .001)}, CPU},
		"CPUs saturated by our own load":  {latency, context{CPU: saturated}, CPU},
		"little CPU lost":                 {latency, context{CPU: &measure.CPU{Steal: .1}}, Unknown},
		"requests take half of the bound": {latency, context{CPU: stolen, Device: device(.3, .005)}, Device},
		"slow device, CPU contention":     {stall, context{CPU: stolen, Device: device(.2, .02)}, Device},
		"busy and fast, CPU contention":   {shortfall, context{CPU: stolen, Device: device(1, .001)}, CPU},
		"busy and fast":                   {latency, context{Device: device(1, .0001), Pressure: io(0)}, Unknown},
		"queue at a busy device":          {stall, context{Device: device(.8, .001), Pressure: io(.8)}, Device},
		"semaphore before the device":     {latency, context{Semaphore: &measure.SemaphoreWaits{Size: 4, Seconds: 8}, Device: device(.9, .03)}, Semaphore},
		"memory pressure":                 {latency, context{Pressure: &measure.Pressure{Memory: .5}}, Memory},
		"waits above an idle device":      {latency, context{Device: device(.02, .0001), Pressure: io(.6)}, Throttle},
		"known I/O limit":                 {limited, context{Device: device(.3, .02), Pressure: io(.6)}, Throttle},
		"busy device near an I/O limit":   {limited, context{Device: device(.9, .02), Pressure: io(.6)}, Device},
		"frozen file system":              {stall, context{Device: device(.05, .03), Pressure: io(0)}, Blocked},
		"stalled request":                 {stall, context{Device: device(.05, .5), Pressure: io(0)}, Device},
		"NFS":                             {on(latency, "nfs4"), context{}, Network},
		"FUSE":                            {on(latency, "fuse.bindfs"), context{Pressure: io(0)}, FileSystem},
		"data loss, CPU contention":       {Case{Kind: measure.Integrity}, context{CPU: stolen, Device: device(0, 0)}, Device},
		"data loss without a device":      {Case{Kind: measure.Integrity}, context{}, FileSystem},
		"shortfall on a fast device":      {shortfall, context{Device: device(.3, .001)}, Device},
		"shortfall, unobserved device":    {Case{Shortfall: true, BlockDevice: true}, context{}, Device},
		"shortfall on NFS":                {on(shortfall, "nfs4"), context{}, Network},
		"shortfall without a device":      {on(shortfall, "zfs"), context{}, FileSystem},
	} {
		recorder := measure.NewRecorder(1, time.Second)
		for range 100 {
			recorder.Shard(0).Record(time.Second, 100*time.Millisecond)
		}
		tt.c.Rounds = []measure.Round{{Elapsed: 1, Context: tt.context, Distribution: recorder.Distribution()}}
		if got := Find(tt.c); got.Name != tt.want || len(got.Evidence) == 0 {
			t.Errorf("%s: %+v, want %s with evidence", name, got, tt.want)
		}
	}
}
