package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/powercut"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/results/system"
)

func newPowercutVerify() *cobra.Command {
	out := outputs{private: true}
	cmd := &cobra.Command{
		Use:   "verify DIR LOG...",
		Short: "Look on a volume for all that it acknowledged before its power was cut",
		Long: `Look on the volume of DIR for all that the log has of storebench powercut write, and say what is
missing, damaged or out of order. LOG is a file, or - for stdin. The cuts of one or several logs are
added up: one that lost something is proof, and those that lost nothing are evidence.

Run it before anything else is started on the volume. It changes nothing but a copy of its own.

Exit codes: 0 nothing was lost, 3 something was, 4 nothing was tested; 1 the tool failed, 2 usage.`,
		Example: `  ssh other cat acknowledged.log | storebench powercut verify /data -
  storebench powercut verify /data acknowledged.log -o json=powercut.json
  storebench check /data --powercut powercut.json`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(needLinux(), out.check(cmd.Context())); err != nil {
				return err
			}
			log, err := readAcknowledged(cmd.Context(), cmd.InOrStdin(), args[1:])
			if err != nil {
				return err
			}
			r, err := ask[*powercut.Result](cmd.Context(), "the volume of "+args[0], powercutVerify, verifyTask{args[0], log})
			if err != nil {
				return err
			}
			v := verified{r, args[0]}
			return out.diagnose(cmd, v, v.status())
		},
	}
	out.addTo(cmd, pageFormats)
	return cmd
}

// readAcknowledged reads the logs.
func readAcknowledged(ctx context.Context, stdin io.Reader, names []string) (log powercut.Log, err error) {
	for _, name := range names {
		if err := readOneLog(ctx, logFile{name: name, stdin: stdin, wait: worker.IdleTimeout}, &log); err != nil {
			return log, err
		}
	}
	if len(log.Tests) == 0 {
		return log, usagef("%s: no line is from storebench powercut write", names[0])
	}
	return log, nil
}

func readOneLog(ctx context.Context, file logFile, log *powercut.Log) error {
	f, err := file.open(ctx, false, func() {})
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := unpack(f)
	if err == nil {
		err = interruptible(ctx, func() error { return log.Read(in) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file.name, err)
	}
	return nil
}

// powercutVerify is the name of the work.
const powercutVerify = "powercut-verify"

type verifyTask struct {
	Dir string       `json:"dir"`
	Log powercut.Log `json:"log"`
}

// sendVerified is the worker's side.
func sendVerified(ctx context.Context, t verifyTask, out *worker.Encoder) error {
	if info, err := os.Stat(t.Dir); err != nil || !info.IsDir() {
		return usagef("%s is no directory: name the one that the test was made in", t.Dir)
	}
	r, err := powercut.Verify(ctx, t.Dir, t.Log)
	if err == nil {
		out.Send(r)
	}
	return err
}

// The names of the works of addPowerCuts.
const (
	readPowercut    = "read-powercut"
	findFingerprint = "find-fingerprint"
)

// addPowerCuts gives a run what the power cuts of a file have shown of its volume, or says why they
// count for nothing there. A volume that gives no answer is the run's to judge.
func addPowerCuts(ctx context.Context, file string, req *engine.Request) error {
	if file == "" {
		return nil
	}
	r, err := askOfFile(ctx, file, readPowercut, powercut.ReadResult)
	if err != nil {
		return err
	}
	here, err := ask[volume.Fingerprint](ctx, "the volume of "+req.Dir, findFingerprint, req.Dir)
	var shown system.Persistence
	if err == nil {
		shown, err = r.Persistence(here)
	}
	if err != nil {
		req.Notes = append(req.Notes, fmt.Sprintf("the power cuts of %s do not count here: %v", file, err))
		return nil
	}
	req.PowerCuts = &shown
	return nil
}

// sendFingerprint is the worker's side.
func sendFingerprint(_ context.Context, dir string, out *worker.Encoder) error {
	found, err := volume.FingerprintOf(dir)
	out.Send(found)
	return err
}
