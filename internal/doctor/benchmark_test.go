package doctor

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"storebench/internal/doctor/logs"
	"storebench/internal/nats/serverlog"
)

// BenchmarkRestarts analyzes a real log of 140 lines with one server start, repeated many times. It fails
// if a start costs three times as much in the longest log as in the shortest.
func BenchmarkRestarts(b *testing.B) {
	log := readGzip(b, "testdata/logs/route/nats-1.log.gz")
	for _, gap := range []time.Duration{0, 5 * time.Minute} {
		var perStart []time.Duration
		for _, starts := range []int{450, 1800, 7200} {
			b.Run(fmt.Sprintf("gap=%v/starts=%d", gap, starts), func(b *testing.B) {
				b.SetBytes(int64(starts * len(log)))
				for b.Loop() {
					analyzeRepeated(b, log, starts, gap)
				}
				perStart = append(perStart, b.Elapsed()/time.Duration(b.N*starts))
			})
		}
		if n := len(perStart); n > 1 && perStart[n-1] > 3*perStart[0] {
			b.Errorf("gap %v: the time per start grows with the log: %v", gap, perStart)
		}
	}
}

// analyzeRepeated analyzes copies of log, each of which begins gap later than the one before.
func analyzeRepeated(b *testing.B, log []byte, copies int, gap time.Duration) {
	var analyzer logs.Analyzer
	source := analyzer.Source("nats-1")
	for i := range copies {
		err := serverlog.Parser{}.Read(bytes.NewReader(log), func(e serverlog.Event) {
			e.At = e.At.Add(time.Duration(i) * gap)
			source.Add(e)
		})
		if err != nil {
			b.Fatal(err)
		}
	}
	if len(analyzer.Analyze().Findings) == 0 {
		b.Fatal("no findings")
	}
}

func readGzip(b *testing.B, path string) []byte {
	data, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(r)
	}
	if err != nil {
		b.Fatal(err)
	}
	return data
}
