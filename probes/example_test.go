package probes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"storebench/internal/load"
	"storebench/results/measure"
)

// Rewrite is a complete probe. In a file of its own, it would register itself with:
//
//	var _ = register(func() Probe { return &Rewrite{Concurrency: 1} })
type Rewrite struct {
	Concurrency int `param:"concurrency" min:"1" max:"64" help:"concurrent writers, one file each"`
}

// Info implements Probe.
func (p *Rewrite) Info() Info {
	return Info{
		Name: "rewrite", Topic: "device", Summary: "rewrite latency of small files",
		Why:       "nats-server rewrites a stream's metadata file when its configuration changes.",
		Metrics:   []Metric{{Name: "write", Unit: measure.Seconds, Help: "time to open, write and close a file"}},
		Footprint: Footprint{Bytes: 4096 * int64(p.Concurrency), Files: int64(p.Concurrency)},
		Overhead:  grace,
	}
}

// Run implements Probe.
func (p *Rewrite) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	data := []byte("hello")
	sampler, start := env.StartSampler(), time.Now()
	out, err := load.Run(ctx, load.Config{Workers: p.Concurrency, Duration: env.Duration, Warmup: env.Warmup, Grace: grace},
		func(worker int, _ int64) error {
			return os.WriteFile(filepath.Join(env.Dir, strconv.Itoa(worker)), data, 0o600)
		})
	writes := latencyMetric("write", start.Add(env.Warmup), out.Elapsed, sampler.Stop(), out.Response)
	return []measure.Measurement{writes}, joinErrors(err, outcomeError(out))
}

// A probe runs in an empty directory on the volume and returns its measurements.
func Example() {
	dir, err := os.MkdirTemp("", "rewrite")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	p := &Rewrite{Concurrency: 2}
	measured, err := p.Run(context.Background(), &Env{Dir: dir, Duration: 20 * time.Millisecond})
	fmt.Println(measured[0].Metric, measured[0].Rounds[0].Distribution.Count() > 0, err)
	fmt.Println(DescribeLoad(p))
	// Output:
	// write true <nil>
	// 2 writers
}
