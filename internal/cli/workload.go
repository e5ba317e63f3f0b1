package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page/html"
	"storebench/internal/worker"
	"storebench/internal/workload"
	"storebench/profiles"
)

// The worker handlers that read the files of --stream-config and --consumer-config.
const (
	readStreamConfig   = "read-stream-config"
	readConsumerConfig = "read-consumer-config"
)

// settingsFlags are the flags that take KEY=VALUE,... or a JSON file.
var settingsFlags = []struct {
	name, handler string
	schema        profiles.Schema
}{
	{"stream-config", readStreamConfig, profiles.StreamSchema},
	{"consumer-config", readConsumerConfig, profiles.ConsumerSchema},
}

// readSettingsFiles replaces the paths in settingsFlags with the settings of those files, which a
// worker reads. It drops a stream's compression if --compression is given.
func (f *checkFlags) readSettingsFiles(ctx context.Context) error {
	for _, flag := range settingsFlags {
		text, given := f.workload[flag.name]
		if !given {
			continue
		}
		settings, err := profiles.ParseSettings(text)
		if isSettingsFile(text) {
			settings, err = worker.CallOnFile(ctx, text, flag.handler, flag.schema.ReadFile)
		}
		if err != nil {
			return fmt.Errorf("--%s: %w", flag.name, err)
		}
		if f.compression != "" {
			delete(settings, "compression")
		}
		f.workload[flag.name] = settings.String()
	}
	return nil
}

// resolveWorkload reads the files that the workload flags name. It then sets the flags that the
// user omitted from --workload-from, prints them, and fails if some are still unknown. The notes go
// into the result file.
func (f *checkFlags) resolveWorkload(cmd *cobra.Command) (notes []string, err error) {
	if err := f.readSettingsFiles(cmd.Context()); err != nil {
		return nil, err
	}
	if err := rejectEmpty(cmd, "workload-from", "creds"); err != nil {
		return nil, err
	}
	if f.from.Creds != "" && !f.ofCluster && !strings.Contains(f.from.Location, "://") {
		return nil, usagef("--creds requires --workload-from nats://HOST")
	}
	if f.from.Location == "" {
		return nil, nil
	}
	progress := newProgress(os.Stderr, f.out.quiet, "reading the workload from "+html.EscapeTerminal(f.from.Name()))
	var found workload.Found
	err = cmderr.Interruptible(cmd.Context(), func() (err error) {
		found, err = f.from.Find(cmd.Context(), progress.setStatus)
		return err
	})
	progress.end()
	if err != nil {
		return nil, f.from.WrapError(err)
	}
	f.applyDiscovered(found)
	notes = found.Describe()
	for _, line := range append(notes, f.asFlags()) {
		fmt.Fprintln(cmd.ErrOrStderr(), html.EscapeTerminal(line))
	}
	return []string{"workload discovered from a cluster: " + strings.Join(notes, "; ")}, f.checkWorkloadComplete()
}

// applyWorkload applies the workload and server flags to the profile of req, for a command that
// runs none of its steps.
func (f *checkFlags) applyWorkload(cmd *cobra.Command, req *engine.Request) error {
	if _, err := f.resolveWorkload(cmd); err != nil {
		return err
	}
	config, err := f.readConfig(cmd)
	if err != nil {
		return err
	}
	if err := f.applySettings(req, config); err != nil {
		return err
	}
	if sizes := strings.Join(req.Semaphores, ","); sizes != "" && (config != nil || sizes != strconv.Itoa(natsfs.DefaultConcurrentIO)) {
		if req.Profile.Workload.Semaphore, err = strconv.Atoi(sizes); err != nil {
			return usagef("--io-semaphore %s: expected a single numeric size", f.semaphores)
		}
	}
	return engine.ApplyWorkload(&req.Profile.Workload, f.workload)
}

// applyDiscovered sets the flags that the user omitted. A nats.conf also takes precedence.
func (f *checkFlags) applyDiscovered(found workload.Found) {
	f.workload = workload.Merge(found.Settings(), f.workload)
	stream, _ := profiles.ParseSettings(f.workload["stream-config"]) // Merge formatted it
	if f.compression+stream["compression"] == "" && found.Compression() != "none" {
		f.compression = found.Compression()
	}
	if f.ofCluster { // it has its own server settings
		return
	}
	if f.natsConfig == "" {
		f.sync = cmp.Or(f.sync, found.Sync)
	}
	if f.serverVersion != "" || f.semaphores != "" || f.cluster.natsServer != "" {
		return
	}
	f.serverVersion = found.Version
	if found.IOSemaphore > 0 && found.IOSemaphore != natsfs.DefaultConcurrentIO && f.natsConfig == "" {
		f.semaphores = strconv.Itoa(found.IOSemaphore)
	}
}

// asFlags returns the flags that reproduce the workload and the server settings.
func (f *checkFlags) asFlags() string {
	line := engine.WorkloadFlags(f.workload)
	for _, flag := range []struct{ name, value string }{
		{"nats-config", f.natsConfig}, {"sync", f.sync}, {"cipher", f.cipher}, {"compression", f.compression},
		{"server-version", f.serverVersion}, {"io-semaphore", f.semaphores},
	} {
		if flag.value != "" {
			line += " --" + flag.name + " " + flag.value
		}
	}
	return line
}

// checkWorkloadComplete returns a usage error that lists the flags that were neither discovered nor
// given.
func (f *checkFlags) checkWorkloadComplete() error {
	var missing []string
	for _, part := range []struct {
		known bool
		flag  string
	}{
		{f.workload["rate"] != "", "--rate (msg/s)"},
		{f.workload["size"] != "", "--size (message size)"},
		{f.ofCluster || f.sync+f.natsConfig != "", "--sync default or always (sync_interval)"},
		{f.ofCluster || f.cipher+f.natsConfig != "", "--cipher none, chacha or aes (encryption at rest)"},
		{f.ofCluster || f.serverVersion+f.semaphores+f.cluster.natsServer != "", "--server-version, such as " + natsfs.TestedVersion},
	} {
		if !part.known {
			missing = append(missing, part.flag)
		}
	}
	if missing == nil {
		return nil
	}
	return usagef("%s does not report all settings; add %s", f.from.Name(), strings.Join(missing, ", and "))
}
