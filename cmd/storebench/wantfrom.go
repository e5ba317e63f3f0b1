package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/cmd/storebench/internal/engine"
	"storebench/cmd/storebench/internal/workload"
	"storebench/internal/natsfs"
	"storebench/results/render/html"
)

// addWant adds the flags for a workload: one that is said, and one that is found.
func (f *checkFlags) addWant(cmd *cobra.Command, help string) {
	flags := cmd.Flags()
	flags.StringVar(&f.want, "want", "", help+", NAME=VALUE,... of "+strings.Join(engine.Wants(), ", ")+"; what is not named stays as in the profile")
	flags.StringVar(&f.from.where, "workload-from", "", "take the workload from a cluster that runs: a server's monitoring port (nats-0:8222), a context of the nats CLI, nats://HOST, or a store directory; --want and the flags of the server win over what is found")
	flags.StringVar(&f.from.creds, "creds", "", "the credentials file for --workload-from nats://HOST")
}

// addServer adds the flags for how the server is set up.
func (f *checkFlags) addServer(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.slots, "io-semaphore", "", "I/O slots of nats-server, 4 to 8192")
	flags.StringVar(&f.serverVersion, "server-version", "", "judge for this nats-server, 2.10 or newer, with its default I/O slots")
	flags.StringVar(&f.natsConfig, "nats-config", "", "take I/O slots, sync mode, cipher and (without DIR) the store directory from this nats.conf")
	flags.StringVar(&f.cipher, "cipher", "", "encryption at rest: none, chacha or aes")
	flags.StringVar(&f.compression, "compression", "", "stream compression: none or s2")
	flags.StringVar(&f.sync, "sync", "", "sync_interval of the server: default or always")
}

// fill turns what --workload-from finds into the flags that say the same, but for those that the user gave. It
// shows them, and asks for what was not seen. notes are for the run's document.
func (f *checkFlags) fill(cmd *cobra.Command) (notes []string, err error) {
	if err := checkNamed(cmd, "want", "workload-from", "creds"); err != nil {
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
		found, err = f.from.look(cmd.Context(), f.missing, show.say)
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
		err = fmt.Errorf("%s gives no answer in time: name another server, see what is wrong with this one (storebench doctor), or say with --want what it does", p.name())
	}
	return fmt.Errorf("--workload-from: %w", err)
}

// take sets the flags that the user left out. What a nats.conf says wins over what was found, too.
func (f *checkFlags) take(found workload.Found) {
	f.want = merged(found.Wants(), f.want)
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

// merged are the wants that were found and those that the user has, which win. The number of Raft groups that
// was found is for the streams and consumers that were.
func merged(found []workload.Want, asked string) string {
	given := map[string]bool{}
	for part := range strings.SplitSeq(asked, ",") {
		name, _, _ := strings.Cut(strings.TrimSpace(part), "=")
		given[name] = true
	}
	given["groups"] = given["groups"] || given["streams"] || given["consumers"] || given["replicas"]
	var all []string
	for _, want := range found {
		if !given[want.Name] {
			all = append(all, want.Name+"="+want.Value)
		}
	}
	if asked != "" {
		all = append(all, asked)
	}
	return strings.Join(all, ",")
}

// asFlags are the flags that say the workload, to be pasted and edited.
func (f *checkFlags) asFlags() string {
	line := "--want " + f.want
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

// missing is unseen with what was found, which the flags do not keep.
func (f checkFlags) missing(found workload.Found) error {
	f.take(found)
	return f.unseen()
}

// unseen asks for what was not seen, and nobody said.
func (f *checkFlags) unseen() error {
	var ask []string
	for _, part := range []struct {
		known bool
		flag  string
	}{
		{strings.Contains(f.want, "rate="), "--want rate=… (messages a second)"},
		{strings.Contains(f.want, "size="), "--want size=… (of a message)"},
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
