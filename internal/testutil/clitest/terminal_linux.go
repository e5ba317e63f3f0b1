package clitest

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Terminal is a pseudo-terminal. A program uses TTY; what is written to Keys is its input.
type Terminal struct {
	TTY, Keys *os.File
	output    chan string
}

// OpenTerminal opens a pseudo-terminal and starts to record its output.
func OpenTerminal(t *testing.T) *Terminal {
	t.Helper()
	keys, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatalf("no pseudo-terminal: %v", err)
	}
	t.Cleanup(func() { keys.Close() })
	number, err := unix.IoctlGetInt(int(keys.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keys.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatalf("no pseudo-terminal: %v", err)
	}
	output := make(chan string, 1)
	go func() {
		all, _ := bufio.NewReader(keys).ReadString(endMarker[0])
		output <- strings.TrimSuffix(all, endMarker)
	}()
	return &Terminal{tty, keys, output}
}

// endMarker is written last, because closing a terminal may discard unread output.
const endMarker = "\x00"

// Close returns the output. The programs on the terminal must have exited.
func (term *Terminal) Close() string {
	defer term.TTY.Close()
	if _, err := term.TTY.WriteString(endMarker); err != nil {
		term.TTY.Close() // also unblocks the reader
	}
	return <-term.output
}
