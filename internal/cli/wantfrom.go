package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page/html"
	"storebench/internal/workload"
)

// fill turns what --workload-from finds into the flags that say the same, but for those that the user gave. It
// shows them, and asks for what was not seen. notes are for the run's document.
func (f *checkFlags) fill(cmd *cobra.Command) (notes []string, err error) {
	if err := checkNamed(cmd, "workload-from", "creds"); err != nil {
		return nil, err
	}
	if f.from.creds != "" && !strings.Contains(f.from.where, "://") {
		return nil, usagef("--creds goes with --workload-from nats://HOST")
	}
	if f.from.where == "" {
		return nil, nil
	}
	show := newProgress(os.Stderr, f.out.quiet, "looking at "+html.Visible(f.from.name()))
	var found workload.Found
	err = interruptible(cmd.Context(), func() (err error) {
		found, err = f.from.look(cmd.Context(), show.say)
		return err
	})
	show.end()
	if err != nil {
		return nil, f.from.failed(err)
	}
	f.take(found)
	notes = found.Lines()
	for _, line := range append(notes, f.asFlags()) {
		fmt.Fprintln(cmd.ErrOrStderr(), html.Visible(line))
	}
	return []string{"the workload is that of a cluster: " + strings.Join(notes, "; ")}, f.unseen()
}

// failed is the error of a cluster that could not be looked at.
func (p place) failed(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%s gives no answer in time: name another server, see what is wrong with this one (storebench doctor), or give the workload with --rate, --size and --streams", p.name())
	}
	return fmt.Errorf("--workload-from: %w", err)
}

// take sets the flags that the user left out. What a nats.conf says wins over what was found, too.
func (f *checkFlags) take(found workload.Found) {
	f.workload = merged(found.Wants(), f.workload)
	if f.compression == "" && found.Compression() != "none" {
		f.compression = found.Compression()
	}
	if f.natsConfig == "" {
		f.sync, f.cipher = cmp.Or(f.sync, found.Sync), cmp.Or(f.cipher, found.Cipher)
	}
	if f.serverVersion != "" || f.slots != "" || f.raft.natsServer != "" {
		return
	}
	f.serverVersion = found.Version
	if found.Slots > 0 && found.Slots != natsfs.DefaultSlots && f.natsConfig == "" {
		f.slots = strconv.Itoa(found.Slots)
	}
}

// merged returns the workload that was found, overridden by the user's values. The Raft group
// count that was found applies only to the streams, consumers and replicas that were found.
func merged(found []workload.Want, given map[string]string) map[string]string {
	all := map[string]string{}
	for _, want := range found {
		all[want.Name] = want.Value
	}
	if given["streams"]+given["consumers"]+given["replicas"] != "" {
		delete(all, "groups")
	}
	maps.Copy(all, given)
	return all
}

// asFlags returns the flags that reproduce the workload and the server settings.
func (f *checkFlags) asFlags() string {
	line := engine.WorkloadFlags(f.workload)
	for _, flag := range []struct{ name, value string }{
		{"nats-config", f.natsConfig}, {"sync", f.sync}, {"cipher", f.cipher}, {"compression", f.compression},
		{"server-version", f.serverVersion}, {"io-semaphore", f.slots},
	} {
		if flag.value != "" {
			line += " --" + flag.name + " " + flag.value
		}
	}
	return line
}

// unseen asks for what was not seen, and nobody said.
func (f *checkFlags) unseen() error {
	var ask []string
	for _, part := range []struct {
		known bool
		flag  string
	}{
		{f.workload["rate"] != "", "--rate (msg/s)"},
		{f.workload["size"] != "", "--size (message size)"},
		{f.sync+f.natsConfig != "", "--sync default or always (sync_interval)"},
		{f.cipher+f.natsConfig != "", "--cipher none, chacha or aes (encryption at rest)"},
		{f.serverVersion+f.slots+f.raft.natsServer != "", "--server-version, such as " + natsfs.TestedVersion},
	} {
		if !part.known {
			ask = append(ask, part.flag)
		}
	}
	if ask == nil {
		return nil
	}
	return usagef("%s does not tell everything; add %s", f.from.name(), strings.Join(ask, ", and "))
}
