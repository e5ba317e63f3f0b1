package ssh

// This file copies storebench to a host. The copy loses its name before it gets its first byte, and is then known only
// by a descriptor of the shell. So no other user can open or replace it, and the kernel frees it when its last process
// ends, even after a crash.

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
)

// Copy is the command with which the shell runs the file that Upload has created.
const Copy = "/proc/$$/fd/9"

//go:embed copy.sh
var copyScript string

// unsuitable matches a line in which copyScript rejects a directory.
var unsuitable = regexp.MustCompile(`unsuitable: (.*)`)

// Upload copies a program to the host, and verifies the copy.
func (s *Shell) Upload(ctx context.Context, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	checksum := sha256.New()
	size, err := io.Copy(checksum, file)
	if err != nil {
		return err
	}
	if err := s.createCopy(ctx, size); err != nil {
		return err
	}
	if err := s.fillCopy(ctx, io.NewSectionReader(file, 0, size)); err != nil {
		return fmt.Errorf("cannot copy storebench: %w", err)
	}
	sum, err := s.Run(ctx, "chmod 500 "+Copy+" && sha256sum "+Copy)
	switch {
	case err != nil:
		return err
	case !sum.OK:
		return fmt.Errorf("cannot verify the copy of storebench: %s", sum.Reason())
	case !strings.Contains(sum.Output, fmt.Sprintf("%x", checksum.Sum(nil))):
		return errors.New("the copy of storebench arrived damaged, and was not run")
	}
	return nil
}

// UploadAside is Upload for a second program, and must precede it. It returns the path by which the processes of the
// shell's user can run that program.
func (s *Shell) UploadAside(ctx context.Context, path string) (string, error) {
	if err := s.Upload(ctx, path); err != nil {
		return "", err
	}
	moved, err := s.Run(ctx, "exec 7<&9 9<&- && echo /proc/$$/fd/7")
	if err != nil {
		return "", err
	}
	copyPath := asidePath.FindString(moved.Output)
	if !moved.OK || copyPath == "" {
		return "", fmt.Errorf("cannot keep the copy: %s", moved.Reason())
	}
	return copyPath, nil
}

// asidePath matches the path that UploadAside prints, among the output of whatever the login has left running.
var asidePath = regexp.MustCompile(`/proc/\d+/fd/7`)

// createCopy creates the empty file, in a place that has room for size bytes.
func (s *Shell) createCopy(ctx context.Context, size int64) error {
	created, err := s.Run(ctx, fmt.Sprintf("%s\ncreate_copy %d", copyScript, size))
	if err != nil || created.OK {
		return err
	}
	var reasons []string
	for _, match := range unsuitable.FindAllStringSubmatch(created.Output, -1) {
		reasons = append(reasons, match[1])
	}
	return fmt.Errorf("no directory can hold a copy of storebench (%s): install this version there, or run as "+
		"another user, such as root with --sudo", strings.Join(reasons, ", "))
}

// fillCopy writes the program into the file.
func (s *Shell) fillCopy(ctx context.Context, program *io.SectionReader) error {
	// If head fails, the shell must exit, because it would take the rest of the program for commands.
	receive := fmt.Sprintf("head -c %d 2>&1 >%s || exit", program.Size(), Copy)
	if _, err := s.exchange(ctx, s.printMark("0")+"; "+receive+"; "+s.printMark("0")); err != nil {
		return err
	}
	_, err := s.send(ctx, program)
	return err
}
