package host

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/sys/linux"
)

// machine locates the kernel's interfaces, which tests replace with directories.
type machine struct {
	linux.Kernel
	kmsg string
}

// local is the machine on which this process runs.
var local = machine{linux.Host, "/dev/kmsg"}

// Inspect returns the facts of this machine and of devices, named as in /proc/diskstats.
// What has not been read when ctx ends is in ReadFailures.
func Inspect(ctx context.Context, devices []string) Facts { return local.inspect(ctx, devices) }

func (m machine) inspect(ctx context.Context, devices []string) Facts {
	type source struct {
		name string
		read func(*Facts)
	}
	sources := []source{
		{"kernel log", func(f *Facts) { m.readKernelLog(f, devices) }},
		{"SMART health", func(f *Facts) { m.readSMART(ctx, f, devices) }},
	}
	all := Facts{At: time.Now().UTC()}
	m.readMemoryPressure(&all)
	for i, f := range mapUntilDone(ctx, sources, func(s source) (f Facts) { s.read(&f); return f }) {
		if f == nil {
			all.addUnread(sources[i].name, fmt.Sprintf("timed out after %v: a device is hung", time.Since(all.At).Round(time.Second)), "")
			continue
		}
		all.Messages = append(all.Messages, f.Messages...)
		all.Disks = append(all.Disks, f.Disks...)
		all.KernelLogRead = all.KernelLogRead || f.KernelLogRead
		all.ReadFailures = append(all.ReadFailures, f.ReadFailures...)
	}
	return all
}

// mapUntilDone calls f concurrently for all inputs. The result is nil for a call that has not
// returned when ctx ends; its goroutine is abandoned.
func mapUntilDone[In, Out any](ctx context.Context, inputs []In, f func(In) Out) []*Out {
	outputs := make([]*Out, len(inputs))
	done := make([]chan *Out, len(inputs))
	for i, in := range inputs {
		done[i] = make(chan *Out, 1)
		go func() { done[i] <- new(f(in)) }()
	}
	for i := range inputs {
		select {
		case outputs[i] = <-done[i]:
		case <-ctx.Done():
			if len(done[i]) > 0 {
				outputs[i] = <-done[i]
			}
		}
	}
	return outputs
}

// addUnread records that item could not be read.
func (f *Facts) addUnread(item, reason, remedy string) {
	f.ReadFailures = append(f.ReadFailures, ReadFailure{Item: item, Reason: reason, Remedy: remedy})
}
