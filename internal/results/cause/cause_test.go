package cause

import (
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

func TestFind(t *testing.T) {
	type context = measure.SystemStats
	device := func(busy, request float64) *measure.Device {
		return &measure.Device{Name: "vdb", Busy: busy, Writes: 100, WriteSeconds: request}
	}
	io := func(fraction float64) *measure.Pressure { return &measure.Pressure{IO: fraction} }
	stolen, saturated := &measure.CPU{Steal: .3}, &measure.CPU{Busy: .95, Own: .95}
	on := func(c Case, fileSystem string) Case { c.Volume.FileSystem = fileSystem; return c }
	of := func(m metrics.Metric) measure.Readings {
		return measure.Readings{{Measurement: measure.Measurement{Metric: m}}}
	}
	var (
		latency   = Case{Seconds: .1, Bound: .01}
		stall     = Case{Readings: of(metrics.IOStall), Seconds: 3, Bound: 2, Max: true}
		shortfall = Case{Shortfall: true}
		limited   = Case{Seconds: .1, Bound: .05,
			Limits: &system.Limits{IO: []system.IOLimit{{Name: "vdb", Writes: 100}}}}
		dataLoss = Case{Readings: of(metrics.CatchupMissing)}
		catchup  = Case{Readings: of(metrics.CatchupTime), Seconds: 150, Bound: 120, Max: true}
		onDevice = Case{Shortfall: true, Volume: system.Volume{Device: system.Device{Name: "vdb"}}}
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
		"NFS":                             {on(latency, "nfs4"), context{}, FileSystem},
		"FUSE":                            {on(latency, "fuse.bindfs"), context{Pressure: io(0)}, FileSystem},
		"data loss, CPU contention":       {dataLoss, context{CPU: stolen, Device: device(0, 0)}, Device},
		"catch-up with bursts of writes":  {catchup, context{CPU: saturated, Device: device(.3, .06)}, CPU},
		"catch-up on a saturated device":  {catchup, context{CPU: saturated, Device: device(.95, 1)}, Device},
		"data loss without a device":      {dataLoss, context{}, FileSystem},
		"shortfall on a fast device":      {shortfall, context{Device: device(.3, .001)}, Device},
		"shortfall, unobserved device":    {onDevice, context{}, Device},
		"shortfall on NFS":                {on(shortfall, "nfs4"), context{}, FileSystem},
		"shortfall without a device":      {on(shortfall, "zfs"), context{}, FileSystem},
	} {
		recorder := measure.NewRecorder(1, time.Second)
		for range 100 {
			recorder.Shard(0).Record(time.Second, 100*time.Millisecond)
		}
		metric := metrics.Fsync
		if len(tt.c.Readings) > 0 {
			metric = tt.c.Readings[0].Metric
		}
		round := measure.NewRound(time.Time{}, time.Second, tt.context,
			measure.Latency(metric, recorder.Distribution()))
		tt.c.Readings = measure.Rounds{round}.Readings(metric)
		if got := Find(tt.c); got.Name != tt.want || got.Stats == nil {
			t.Errorf("%s: %+v, want %s with statistics", name, got, tt.want)
		}
	}
}

// The semaphore's waits are those of all stream groups, so the latency of one does not explain them.
func TestSemaphoreWaitsOfSeveralGroups(t *testing.T) {
	ops := func(n int) measure.Measurement {
		return measure.Latency(metrics.BlockWrite, runtest.Distribution(runtest.Ops(n, 100*time.Millisecond)))
	}
	for waited, want := range map[float64]Name{2: Unknown, 60: Semaphore} {
		round := runtest.Round(ops(1000).Of("busy"), ops(10).Of("quiet"))
		round.System.Semaphore = &measure.SemaphoreWaits{Size: 4, Seconds: waited}
		quiet := measure.Rounds{round}.Readings(metrics.BlockWrite).Of("quiet")
		if got := Find(Case{Readings: quiet, Seconds: .1, Bound: .01}).Name; got != want {
			t.Errorf("%v s of waits: %s, want %s", waited, got, want)
		}
	}
}
