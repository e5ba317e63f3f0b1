package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/faultfs"
	"storebench/internal/page/html"
	"storebench/internal/sys/userfile"
	"storebench/internal/volumetype"
	"storebench/results/measure"
)

func newSimulate() *cobra.Command {
	var faults []string
	var model modelFlags
	var fs string
	size := measure.Size(1 << 30)
	interval := time.Second
	cmd := &cobra.Command{
		Use:   "simulate MOUNTPOINT",
		Short: "Mount a volume with known faults, to rehearse a slow disk (Linux, root)",
		Long: `Mount a real file system on a memory-backed disk with known faults, until Ctrl-C.
Its reads, writes and flushes are shown on stderr. You can change the faults while it
is mounted: each line on stdin replaces all of them (separate several with semicolons;
an empty line removes them). The line "powercut" cuts the disk's power: kill your servers
first (kill -9), as the cut would. MOUNTPOINT is an empty directory.

Use it to see what a slow disk does to your NATS servers and your alerts. Its data is
lost when the command ends. What is written takes memory, twice until it is flushed, and
deleting frees none. The disk has one queue: during a slow flush, reads and writes wait.

--model gives the disk what a vendor publishes for a type of volume: operations and bytes a
second, and the burst credit. They follow from --volume-size, the size that you would buy;
--size stays that of the disk in memory. The faults that it uses are printed. Types:
  ` + strings.Join(volumetype.ModelNames(), ", ") + `
Latency is not in the model, since vendors publish no more than a bound. So what has too few
operations or bytes a second here has too few on the real volume; a pass does not promise one there.

Faults:
  ` + strings.Join(faultfs.BlockForms(), "\n  "),
		Example: `  storebench simulate /mnt/slow --fault "flush 20ms"
  storebench simulate /mnt/slow --fs xfs --size 2GiB --fault "stall 5s every 8s" --fault "iops 500"
  storebench simulate /mnt/slow --model gp2 --volume-size 100GiB --burst-balance 0 --fault "write 1ms"`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			modelFaults, description, err := model.faults(cmd)
			if err != nil {
				return asUsage(err)
			}
			parsed, err := faultfs.ParseBlockFaults(append(modelFaults, faults...)...)
			if err != nil {
				return asUsage(err)
			}
			config := faultfs.BlockConfig{Size: int64(size), FS: fs, Dir: ".", Faults: parsed}
			if err := config.Check(); err != nil {
				return asUsage(err)
			}
			if _, err := removeAbandoned(cmd.ErrOrStderr()); err != nil {
				return err
			}
			if err := enterMountPoint(args[0]); err != nil {
				return asUsage(err)
			}
			if interval <= 0 {
				return usagef("--every %v: it takes a duration above zero", interval)
			}
			if err := faultfs.CanBlock(fs); err != nil {
				return fmt.Errorf("a volume with faults cannot be made here: %w", err)
			}
			fmt.Fprint(cmd.ErrOrStderr(), description)
			return simulate(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), interval, config)
		},
	}
	cmd.Flags().StringArrayVar(&faults, "fault", nil, "a fault of the disk (repeatable); the list is above")
	model.addTo(cmd)
	cmd.Flags().StringVar(&fs, "fs", "ext4", "file system: ext4, xfs or btrfs")
	cmd.Flags().TextVar(&size, "size", size, "size of the disk (xfs from 300MiB, btrfs from 110MiB); only what is written takes memory, twice until it is flushed")
	cmd.Flags().DurationVar(&interval, "every", interval, "how often to show reads, writes and flushes")
	return cmd
}

// removeAbandoned unmounts and lists the volumes left by killed processes.
func removeAbandoned(out io.Writer) (removed bool, err error) {
	dirs, err := faultfs.TakeDownKilled()
	for _, dir := range dirs {
		fmt.Fprintf(out, "took down the simulated volume on %s, whose processes were killed\n", html.Visible(dir))
	}
	return len(dirs) > 0, err
}

// enterMountPoint changes into dir, so that a later change to its path cannot redirect the mount.
// dir must be empty: the mount would hide its files, and a server would write new ones to memory.
func enterMountPoint(dir string) error {
	err := userfile.Chdir(dir)
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(".")
	}
	if err != nil {
		return fmt.Errorf("mount point: %w (name an empty directory)", err)
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return fmt.Errorf("mount point %s is not empty, it holds %s: name an empty directory", dir, entry.Name())
		}
	}
	return nil
}

// simulate keeps a volume mounted until ctx ends.
func simulate(ctx context.Context, in io.Reader, out io.Writer, interval time.Duration, config faultfs.BlockConfig) (err error) {
	volume, err := faultfs.NewBlock(ctx, config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, volume.Close()) }()
	fmt.Fprintf(out, "%s is mounted on %s (%s); Ctrl-C ends it\n", volume.Device(), volume.Path(), faultText(config.Faults))
	lines := make(chan string)
	signal.Ignore(sigTTIN)
	go func() {
		for ctx.Err() == nil && errors.Is(readCommands(ctx, in, lines), syscall.EIO) {
			time.Sleep(time.Second)
		}
	}()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	last, err := volume.Counts() // excludes the I/O of mkfs and mount
	if err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case line := <-lines:
			if strings.TrimSpace(line) == "powercut" {
				if err := cutPower(ctx, volume, out); err != nil {
					return err
				}
				continue
			}
			setFaults(volume, out, line)
		case <-tick.C:
			now, err := volume.Counts()
			if err != nil {
				return err
			}
			printCounts(out, now.Sub(last))
			last = now
		}
	}
}

// sigTTIN is Linux's SIGTTIN, which stops a background process that reads from its terminal. If it
// is ignored, the read fails with EIO instead.
const sigTTIN = syscall.Signal(21)

// readCommands sends the lines of in to lines until in or ctx ends.
func readCommands(ctx context.Context, in io.Reader, lines chan<- string) error {
	scan := bufio.NewScanner(in)
	for scan.Scan() {
		select {
		case lines <- scan.Text():
		case <-ctx.Done():
			return nil
		}
	}
	return scan.Err()
}

// cutPower simulates a power loss unless the volume is in use. It returns an error if the volume
// cannot be mounted again.
func cutPower(ctx context.Context, volume *faultfs.Block, out io.Writer) error {
	err := volume.PowerCut(ctx)
	switch {
	case errors.Is(err, syscall.EBUSY):
		fmt.Fprintf(out, "not cut: %s is in use; end what uses it as the cut would, with kill -9 (fuser -vm %[1]s shows it)\n", html.Visible(volume.Path()))
	case err != nil:
		return fmt.Errorf("the volume did not survive the power cut: %w", err)
	default:
		fmt.Fprintln(out, "the power was cut, and is back: what had not been flushed is gone")
	}
	return nil
}

// setFaults replaces the faults with those in line, unless it is invalid.
func setFaults(volume *faultfs.Block, out io.Writer, line string) {
	var texts []string
	for text := range strings.SplitSeq(line, ";") {
		if text = strings.TrimSpace(text); text != "" {
			texts = append(texts, text)
		}
	}
	faults, err := faultfs.ParseBlockFaults(texts...)
	if err == nil {
		err = volume.SetFaults(faults...)
	}
	if err != nil {
		fmt.Fprintf(out, "unchanged: %v\n", err)
		return
	}
	fmt.Fprintf(out, "now %s\n", faultText(faults))
}

func faultText(faults []faultfs.Fault) string {
	if len(faults) == 0 {
		return "no faults"
	}
	var texts []string
	for _, f := range faults {
		texts = append(texts, f.String())
	}
	return strings.Join(texts, "; ")
}

// printCounts prints the operation counts, unless all are zero.
func printCounts(out io.Writer, c faultfs.Counts) {
	if c == (faultfs.Counts{}) {
		return
	}
	fmt.Fprintf(out, "%s  reads %d (%s)  writes %d (%s)  flushes %d  errors %d\n", time.Now().Format("15:04:05"),
		c.Reads, measure.Size(c.ReadBytes).Human(), c.Writes, measure.Size(c.WrittenBytes).Human(), c.Flushes, c.Errors)
}

// modelFlags select a volume type to imitate by its published limits.
type modelFlags struct {
	name    string
	size    measure.Size // provisioned size, which determines the limits
	balance int          // initial burst credit in percent
}

func (m *modelFlags) addTo(cmd *cobra.Command) {
	m.size, m.balance = 100<<30, 100
	cmd.Flags().StringVar(&m.name, "model", "", "the limits that a vendor publishes for a type of volume, such as gp2")
	cmd.Flags().TextVar(&m.size, "volume-size", m.size, "with --model: the size that is bought, from which the limits follow")
	cmd.Flags().IntVar(&m.balance, "burst-balance", m.balance, "with --model: how full the burst credit is at first, in per cent; 0 is the day on which it has run out")
}

// faults returns the faults that implement --model, and a description of their source.
func (m *modelFlags) faults(cmd *cobra.Command) (texts []string, description string, err error) {
	if !cmd.Flags().Changed("model") {
		for _, name := range []string{"volume-size", "burst-balance"} {
			if cmd.Flags().Changed(name) {
				return nil, "", fmt.Errorf("--%s belongs to --model, such as --model gp2", name)
			}
		}
		return nil, "", nil
	}
	if m.balance < 0 || m.balance > 100 {
		return nil, "", fmt.Errorf("--burst-balance %d: it takes per cent, from 0 to 100", m.balance)
	}
	kind, err := volumetype.Find(m.name)
	if err != nil {
		return nil, "", fmt.Errorf("--model: %w", err)
	}
	limits, err := kind.At(int64(m.size))
	if err == nil {
		err = volumetype.CheckModel(kind, limits)
	}
	if err != nil {
		return nil, "", fmt.Errorf("--model %s --volume-size %v: %w", kind.Name, m.size, err)
	}
	return volumetype.Faults(limits, m.balance), m.describe(kind, limits), nil
}

// describe returns the model's source and limitations.
func (m *modelFlags) describe(kind volumetype.Type, l volumetype.Limits) string {
	name := kind.Title
	if l.Name != "" {
		name += " " + l.Name
	}
	source := kind.Sources[0]
	text := fmt.Sprintf("%s, bought with %v: operations and bytes a second as published (%s, %s)\n", name, m.size, source.URL, source.Dated)
	if kind.Note != "" {
		text += strings.TrimSuffix(kind.Note, ".") + "\n"
	}
	return text + "Not in the model: latency, of which vendors publish no more than a bound. Add one, such as --fault \"write 1ms\"\n"
}
