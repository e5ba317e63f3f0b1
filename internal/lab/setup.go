//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// setup is a volume and a workload, on which the verdict of check is compared with a real cluster.
type setup struct {
	volume volumeSpec
	shape  shape
}

// shape is a workload of one stream group. Its zero values are limits retention, R3, no encryption and default sync.
type shape struct {
	kind                      string // see workload.KindStream
	streams, consumers, keys  int
	rate                      int // msg/s
	size                      units.Size
	stored                    units.Size     // 0 leaves the size of the streams open
	settings                  serverSettings // of every server; only the experiments on recovery have any
	version                   string         // of nats-server; empty is the linked one
	r1, encrypted, syncAlways bool
}

func (s shape) String() string {
	parts := []string{fmt.Sprintf("%d × %s", s.streams, cmp.Or(s.kind, workload.KindStream))}
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	add(s.r1, "R1")
	add(s.keys > 0, fmt.Sprintf("%d keys", s.keys))
	add(s.consumers > 0, fmt.Sprintf("%d consumers", s.consumers))
	add(true, fmt.Sprintf("%d msg/s of %v", s.rate, s.size))
	add(s.stored > 0, fmt.Sprintf("%v stored", s.stored))
	add(s.version != "", s.version)
	add(s.encrypted, "encrypted")
	add(s.syncAlways, "sync always")
	add(s.settings != serverSettings{}, s.settings.String())
	return strings.Join(parts, ", ")
}

// workload returns the workload of s.
func (s shape) workload() workload.Workload {
	g := workload.StreamGroup{Count: s.streams, Rate: float64(s.rate), Size: s.size, Keys: s.keys, Stored: s.stored, Replicas: 3}
	if s.r1 {
		g.Replicas = 1
	}
	if s.consumers > 0 {
		g.FirstConsumers().Count = s.consumers
	}
	switch {
	case s.kind == workload.KindWorkQueue:
		g.Config.Retention = workload.RetentionWorkQueue
	case s.kind == workload.KindKV:
		g.Config.MaxMsgsPerSubject = 1
	case s.stored > 0:
		g.Config.MaxMsgs = int(int64(s.stored) / int64(s.streams) / g.RecordSize())
	case s.encrypted: // the real streams have a limit, which gives encrypted ones larger blocks
		const leastBytes, leastSeconds = 1 << 30, 60
		storedBytes := max(leastBytes, leastSeconds*s.rate*int(s.size))
		g.Config.MaxMsgs = storedBytes / s.streams / int(g.RecordSize())
	}
	w := workload.Workload{Streams: []workload.StreamGroup{g}}
	w.Server.Version = s.version
	w.Server.Memory = s.settings.memory
	w.Server.GoMemLimit = s.settings.goMemLimit
	if s.encrypted {
		w.Server.Cipher = workload.CipherAES
	}
	if s.syncAlways {
		w.Server.SyncInterval = workload.SyncAlways
	}
	return w
}

// workloadYAML returns a workload as the indented value of a profile's key.
func workloadYAML(w workload.Workload) (string, error) {
	text, err := yaml.Marshal(w)
	return strings.ReplaceAll(string(text), "\n", "\n  "), err
}

// setupVolume returns the volume of a setup.
func setupVolume(fs string, shortQueue bool, faults ...string) volumeSpec {
	return volumeSpec{fs: fs, shortQueue: shortQueue, faults: faults}
}

func (c setup) String() string { return fmt.Sprintf("%s: %s", c.volume, c.shape) }

// sizedVolume returns the setup's volume, with free space for its streams and Raft logs.
func (c setup) sizedVolume() volumeSpec {
	const (
		minSize       = 4 << 30
		storedSeconds = 120
	)
	spec := c.volume
	spec.size = max(minSize, storedSeconds*int64(c.shape.rate)*int64(c.shape.size))
	return spec
}

// setupTrial is one trial of a setup. It keeps each result in saveDir unless that is empty, and reuses those that
// are there, so that an experiment of several hours can be resumed.
type setupTrial struct {
	setup
	trial
	runner  *runner
	saveDir string
}

// check returns the verdict of check on the setup.
func (c setupTrial) check(ctx context.Context) (evaluate.Verdict, error) {
	if c.saveDir != "" {
		file, err := readResult(c.resultPath(c.saveDir))
		if err == nil {
			return evaluate.OfCheck(file.Check).Verdict, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return evaluate.Verdict{}, err
		}
	}
	text, err := workloadYAML(c.shape.workload())
	if err != nil {
		return evaluate.Verdict{}, err
	}
	run, err := c.runner.checkWorkload(ctx, c.trial, c.sizedVolume(), text)
	if err != nil {
		return evaluate.Verdict{}, err
	}
	return evaluate.Run(run), c.save(results.File{Check: run.Whole()}, c.saveDir)
}

// observe rehearses the setup on volumes that have the given faults. label names the saved result.
func (c setupTrial) observe(ctx context.Context, label string, faults []string) (rehearsed, error) {
	disk := c.sizedVolume()
	disk.faults = faults
	result, err := deployment{workload: c.shape.workload(), disk: disk}.observe(ctx, c.runner, c.trial, c.saveDir, label)
	if err != nil {
		return result, fmt.Errorf("%s: %w", label, err)
	}
	fmt.Fprintf(os.Stderr, "%s, %s: %s\n", c.setup, label, result)
	return result, nil
}

// reuse returns the value that dir has under name. If it has none, reuse measures and saves it. An empty dir
// keeps nothing.
func reuse[T any](dir, name string, measure func() (T, error)) (value T, _ error) {
	if dir == "" {
		return measure()
	}
	path := filepath.Join(dir, name+".json")
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &value)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return value, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return value, err
	}
	value, err = measure()
	if err != nil {
		return value, err
	}
	data, err = json.Marshal(value)
	if err != nil {
		return value, err
	}
	return value, os.WriteFile(path, data, 0o644)
}

// describeCheck returns a verdict with its reasons, and the values that usually decide a setup.
func describeCheck(v evaluate.Verdict) string {
	pauses := []metrics.Metric{metrics.BlockWrite, metrics.WriteFullStateSync, metrics.Election}
	text := describeVerdict(v.Status, v.Findings)
	for _, f := range v.Deciding() {
		decides := f.AboutShortage() || slices.Contains(pauses, f.Metric())
		if decides && f.Value != nil {
			text += fmt.Sprintf("; %s %s", f.ID(), units.FormatValue(*f.Value, f.Threshold.BaseUnit()))
		}
	}
	return text
}
