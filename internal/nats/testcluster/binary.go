package testcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const (
	// versionTimeout limits a run of nats-server --version.
	versionTimeout = 5 * time.Second
	// minMinorVersion is the oldest 2.x release that the Raft probes support.
	minMinorVersion = 10
	// maxVersionOutput is the number of bytes read from the program, and maxQuoteLength the number
	// of characters quoted in an error.
	maxVersionOutput = 4 << 10
	maxQuoteLength   = 80
)

// versionLine is what nats-server --version prints (PrintServerAndExit in its
// server.go).
var versionLine = regexp.MustCompile(`^nats-server: v((\d+)\.(\d+)\.\d+\S*)$`)

// ProgramVersion returns the version of an installed nats-server, such as 2.12.4, or an error if
// the Raft probes cannot use it. It returns within versionTimeout even if the program or its file
// system hangs, in which case it leaks a goroutine.
func ProgramVersion(ctx context.Context, path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", fmt.Errorf("resolve %s: %w", path, err)
	}
	ctx, stop := context.WithTimeout(ctx, versionTimeout)
	defer stop()
	type result struct {
		text string
		err  error
	}
	results := make(chan result, 1)
	go func() {
		text, err := runVersion(ctx, path)
		results <- result{text, err}
	}()
	select {
	case r := <-results:
		if r.err == nil {
			return parseVersion(path, r.text)
		}
		err = r.err
	case <-ctx.Done():
		err = ctx.Err()
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("%s --version timed out after %v: specify a nats-server binary that runs on this machine", path, versionTimeout)
	}
	return "", err
}

// runVersion runs the program with --version and returns its output regardless of exit status.
func runVersion(ctx context.Context, path string) (string, error) {
	if err := checkProgram(path); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, path, "--version")
	output := &limitedBuffer{}
	cmd.Stdout, cmd.Stderr = output, output
	cmd.WaitDelay = 100 * time.Millisecond // for children that keep its pipes open
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil && !errors.As(err, &exit) && !errors.Is(err, exec.ErrWaitDelay):
		return "", fmt.Errorf("cannot run %s: %w; specify a nats-server binary built for %s/%s", path, err, runtime.GOOS, runtime.GOARCH)
	}
	return output.buf.String(), nil
}

// checkProgram returns an error unless path is an executable regular file.
func checkProgram(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist: specify the path of a nats-server binary, such as /usr/local/bin/nats-server", path)
	case err != nil:
		return fmt.Errorf("check %s: %w", path, err)
	case info.IsDir():
		return fmt.Errorf("%s is a directory: specify the nats-server binary in it", path)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file: specify the path of a nats-server binary", path)
	case runtime.GOOS != "windows" && info.Mode()&0o111 == 0:
		return fmt.Errorf("%s is not executable: run chmod +x, or specify another nats-server binary", path)
	}
	return nil
}

// parseVersion extracts the version from the --version output of the binary at path, and rejects
// releases that are too old.
func parseVersion(path, output string) (string, error) {
	line, _, _ := strings.Cut(strings.TrimSpace(output), "\n")
	line = strings.TrimSpace(line)
	match := versionLine.FindStringSubmatch(line)
	if match == nil {
		return "", fmt.Errorf("%s is not a nats-server: --version %s", path, describeOutput(line))
	}
	major, errMajor := strconv.Atoi(match[2])
	minor, errMinor := strconv.Atoi(match[3])
	if errMajor != nil || errMinor != nil {
		return "", fmt.Errorf("%s is not a nats-server: --version %s", path, describeOutput(line))
	}
	tooOld := major < 2 || (major == 2 && minor < minMinorVersion)
	if tooOld {
		return "", fmt.Errorf("%s is nats-server %s: the Raft probes need 2.%d or newer", path, match[1], minMinorVersion)
	}
	return match[1], nil
}

// describeOutput quotes a line of output, truncated and without control characters.
func describeOutput(line string) string {
	if line == "" {
		return "printed nothing"
	}
	text := []rune(strings.Map(printable, line))
	if len(text) > maxQuoteLength {
		text = append(text[:maxQuoteLength], '…')
	}
	return fmt.Sprintf("printed %q", string(text))
}

// printable replaces a non-printable rune with U+FFFD.
func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

// limitedBuffer keeps the first maxVersionOutput bytes written to it. It must not embed the buffer,
// whose ReadFrom would bypass the limit.
type limitedBuffer struct{ buf bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if n := maxVersionOutput - b.buf.Len(); n > 0 {
		b.buf.Write(p[:min(n, len(p))])
	}
	return len(p), nil
}
