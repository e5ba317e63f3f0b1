// Package simulatecmd is the command simulate.
package simulatecmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/faultfs"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
	"storebench/internal/text/units"
)

// simulateFlags are the flags of simulate.
type simulateFlags struct {
	faults     []string
	model      modelFlags
	fileSystem string
	size       units.Size
	interval   time.Duration // between lines of I/O counts
}

// New returns the command simulate.
func New() *cobra.Command {
	f := &simulateFlags{}
	cmd := &cobra.Command{
		Use:   "simulate MOUNTPOINT",
		Short: "Mount a volume with injected faults (Linux, root)",
		Long: `Mount a real file system on a memory-backed disk with injected faults, to see
how a slow disk affects your NATS servers and alerts. MOUNTPOINT is an empty
directory, and every user can write to the volume, as to /tmp. I/O counts are
printed to stderr. Ctrl-C unmounts the volume and discards its data.

Each line on stdin replaces all faults: separate several with semicolons, or
send an empty line to remove them. The line "powercut" simulates a power loss;
kill -9 the servers that use the volume first.

Written data takes memory, twice its size until it is flushed, and deleting
files frees none. The disk has a single queue, so reads and writes wait during
a slow cache flush.

--model applies the IOPS, throughput and burst credit that a vendor publishes
for a volume type of --volume-size, and prints the resulting faults. It does not
model latency, because vendors publish no exact figures. A workload that exceeds
the limits here also exceeds them on the real volume. A workload that passes
here may still fail there.

Guide: docs/diagnosis.md#simulating-a-slow-disk

Models:
  ` + strings.Join(volumetype.ModelNames(), ", ") + `

Faults:
  ` + strings.Join(faultfs.BlockForms(), "\n  "),
		Example: `  storebench simulate /mnt/slow --fault "flush 20ms"
  storebench simulate /mnt/slow --fs xfs --size 2GiB --fault "stall 5s every 8s" --fault "iops 500"
  storebench simulate /mnt/slow --model gp2 --volume-size 100GiB --burst-balance 0 --fault "write 1ms"`,
		Args: cobra.ExactArgs(1),
		RunE: f.run,
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.faults, "fault", nil, "inject a `FAULT`, such as 'flush 20ms' (repeatable)")
	f.model.addTo(cmd)
	flags.StringVar(&f.fileSystem, "fs", "ext4", "file system `TYPE`: ext4, xfs or btrfs")
	flags.TextVar(&f.size, "size", units.Size(1<<30),
		"`SIZE` of the disk, at least 300MiB for xfs and 110MiB for btrfs; only written data takes memory")
	command.AddFlagWithDefault(cmd, &f.interval, "interval", time.Second, command.ParseDuration,
		"`TIME` between lines of I/O counts")
	return cmd
}

func (f *simulateFlags) run(cmd *cobra.Command, args []string) error {
	modelFaults, modelDescription, err := f.model.faults(cmd)
	if err != nil {
		return cmderr.AsUsage(err)
	}
	faults, err := faultfs.ParseBlockFaults(append(modelFaults, f.faults...)...)
	if err != nil {
		// The error begins with "fault", which the dashes turn into the name of the flag.
		return cmderr.Usagef("--%w (see: %s --help)", err, cmd.CommandPath())
	}
	config := faultfs.BlockConfig{
		Size:          int64(f.size),
		FS:            f.fileSystem,
		Dir:           ".", // see enterMountPoint
		WorldWritable: true,
		Faults:        faults,
	}
	if err := config.Check(); err != nil {
		return cmderr.AsUsage(err)
	}
	if _, err := UnmountAbandoned(cmd.ErrOrStderr()); err != nil {
		return err
	}
	if err := enterMountPoint(args[0]); err != nil {
		return cmderr.AsUsage(err)
	}
	if f.interval <= 0 {
		return cmderr.Usagef("--interval %v: expected a positive duration", f.interval)
	}
	if err := faultfs.CanBlock(f.fileSystem); err != nil {
		return fmt.Errorf("cannot create a simulated volume: %w", err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), modelDescription)
	return simulate(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), f.interval, config)
}

// UnmountAbandoned unmounts the simulated volumes of killed processes, and lists them on out.
func UnmountAbandoned(out io.Writer) (unmountedAny bool, err error) {
	dirs, err := faultfs.RemoveOrphans()
	for _, dir := range dirs {
		fmt.Fprintf(out, "unmounted the abandoned simulated volume on %s\n", escape.Terminal(dir))
	}
	return len(dirs) > 0, err
}

// enterMountPoint makes dir the working directory, so that a later change to its path cannot redirect the
// mount. It refuses a path that contains a symlink, which another user may have made. dir must be empty,
// because the mount would hide its files, and a server that uses them would then write to memory.
func enterMountPoint(dir string) error {
	unusable := func(err error) error { return fmt.Errorf("mount point: %w (expected an empty directory)", err) }
	path, err := filepath.Abs(dir)
	if err != nil {
		return unusable(err)
	}
	if err := os.Chdir(path); err != nil {
		return unusable(err)
	}
	entries, err := os.ReadDir(".")
	if err != nil {
		return unusable(err)
	}
	if realPath, _ := syscall.Getwd(); realPath != path {
		return fmt.Errorf("mount point %s is reached through a symlink: specify %s if that is what you mean",
			dir, realPath)
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return fmt.Errorf("mount point %s is not empty (it contains %s): use an empty directory", dir, entry.Name())
		}
	}
	return nil
}

// simulate mounts a volume with faults until ctx is done. It reads commands from in, and prints
// I/O counts to out at each interval.
func simulate(
	ctx context.Context, in io.Reader, out io.Writer, interval time.Duration, config faultfs.BlockConfig,
) (err error) {
	volume, err := faultfs.NewBlock(ctx, config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, volume.Close()) }()
	fmt.Fprintf(out, "%s is mounted on %s (%s); press Ctrl-C to unmount\n",
		volume.Device(), volume.Path(), faultText(config.Faults))
	commands := startReadingCommands(ctx, in)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	previousCounts, err := volume.Counts() // so that the first line excludes the I/O of mkfs and mount
	if err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case line := <-commands:
			if strings.TrimSpace(line) != "powercut" {
				setFaults(volume, out, line)
			} else if err := cutPower(ctx, volume, out); err != nil {
				return err
			}
		case <-tick.C:
			counts, err := volume.Counts()
			if err != nil {
				return err
			}
			printCounts(out, counts.Sub(previousCounts))
			previousCounts = counts
		}
	}
}

// startReadingCommands returns a channel with the lines of in. The channel is never closed.
//
// While the process is a background job, reading from its terminal fails with EIO; see sigTTIN. The read is
// then retried every second, so that commands work once the job is in the foreground.
func startReadingCommands(ctx context.Context, in io.Reader) <-chan string {
	lines := make(chan string)
	signal.Ignore(sigTTIN)
	go func() {
		for ctx.Err() == nil {
			err := sendLines(ctx, in, lines)
			if !errors.Is(err, syscall.EIO) {
				return
			}
			time.Sleep(time.Second)
		}
	}()
	return lines
}

// sigTTIN is Linux's SIGTTIN, which stops a background process that reads from its terminal. If it
// is ignored, the read fails with EIO instead.
const sigTTIN = syscall.Signal(21)

// sendLines sends the lines of in to lines until in or ctx ends.
func sendLines(ctx context.Context, in io.Reader, lines chan<- string) error {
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
		fmt.Fprintf(out, "powercut refused: %s is in use; kill -9 the processes that use it (see fuser -vm %[1]s)\n",
			escape.Terminal(escape.ShellJoin(volume.Path())))
	case err != nil:
		return fmt.Errorf("recover the volume after the power loss: %w", err)
	default:
		fmt.Fprintln(out, "power loss simulated: unflushed data was discarded and the volume is mounted again")
	}
	return nil
}

// setFaults replaces the volume's faults with the semicolon-separated ones in line, and prints the outcome.
// An invalid line changes nothing.
func setFaults(volume *faultfs.Block, out io.Writer, line string) {
	var texts []string
	for text := range strings.SplitSeq(line, ";") {
		text = strings.TrimSpace(text)
		if text != "" {
			texts = append(texts, text)
		}
	}
	faults, err := faultfs.ParseBlockFaults(texts...)
	if err == nil {
		err = volume.SetFaults(faults...)
	}
	if err != nil {
		fmt.Fprintf(out, "faults unchanged: %v (see: storebench simulate --help)\n", err)
		return
	}
	fmt.Fprintf(out, "applied: %s\n", faultText(faults))
}

// faultText formats faults as a semicolon-separated list.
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
		c.Reads, units.Size(c.ReadBytes).Human(), c.Writes, units.Size(c.WrittenBytes).Human(), c.Flushes, c.Errors)
}

// modelFlags select a volume type to imitate by its published limits.
type modelFlags struct {
	name    string
	size    units.Size // provisioned size, which determines the limits
	balance int        // initial burst credit in percent
}

func (m *modelFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&m.name, "model", "", "apply the published limits of a cloud volume `TYPE`, such as gp2")
	flags.TextVar(&m.size, "volume-size", units.Size(100<<30),
		"with --model: provisioned `SIZE`, which determines the limits; independent of --size")
	command.AddFlagWithDefault(cmd, &m.balance, "burst-balance", 100, command.AnyWholeNumber,
		"with --model: initial burst credit in `PERCENT`; 0 is exhausted")
}

// faults returns the faults that implement --model, in the notation of --fault, and a description of their
// source. Both are empty without --model.
func (m *modelFlags) faults(cmd *cobra.Command) (texts []string, description string, err error) {
	if !cmd.Flags().Changed("model") {
		for _, name := range []string{"volume-size", "burst-balance"} {
			if cmd.Flags().Changed(name) {
				return nil, "", fmt.Errorf("--%s requires --model, such as --model gp2", name)
			}
		}
		return nil, "", nil
	}
	if m.balance < 0 || m.balance > 100 {
		return nil, "", fmt.Errorf("--burst-balance %d: expected a percentage from 0 to 100", m.balance)
	}
	model, err := volumetype.Find(m.name)
	if err != nil {
		return nil, "", fmt.Errorf("--model: %w", err)
	}
	limits, err := model.At(int64(m.size))
	if err == nil {
		err = volumetype.CheckModel(model, limits)
	}
	if err != nil {
		return nil, "", fmt.Errorf("--model %s --volume-size %v: %w", model.Name, m.size, err)
	}
	return volumetype.Faults(limits, m.balance), m.describe(model, limits), nil
}

// describe returns the model's source and limitations.
func (m *modelFlags) describe(model volumetype.Type, limits volumetype.Limits) string {
	name := model.Title
	if limits.Name != "" {
		name += " " + limits.Name
	}
	source := model.Sources[0]
	text := fmt.Sprintf("%s, %v provisioned: published IOPS and throughput (%s, %s)\n",
		name, m.size, source.URL, source.Date)
	if model.Note != "" {
		text += strings.TrimSuffix(model.Note, ".") + "\n"
	}
	return text + "Latency is not modeled, because vendors publish no exact figures. " +
		"Add it with, for example, --fault \"write 1ms\"\n"
}
