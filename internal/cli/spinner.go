package cli

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/page"
)

// spinnerDelay is how long a command runs before the spinner appears.
const spinnerDelay = 2 * time.Second

// spinner is a status line on a terminal. Its zero value shows nothing.
type spinner struct {
	mu   sync.Mutex
	stop chan struct{} // nil while it is not running
	done chan struct{}
}

// statusLine is the spinner of this process.
var statusLine spinner

// begin shows the activity and the elapsed time after spinnerDelay, until end is called.
func (s *spinner) begin(out *os.File, activity string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	if !page.IsTerminal(out) || barShown.Load() {
		return
	}
	stop, done := make(chan struct{}), make(chan struct{})
	s.stop, s.done = stop, done
	go func() {
		defer close(done)
		start, tick := time.Now(), time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				if time.Since(start) >= spinnerDelay {
					fmt.Fprint(out, "\r"+text.EraseLine.Sprint())
				}
				return
			case <-tick.C:
				if elapsed := time.Since(start); elapsed >= spinnerDelay {
					fmt.Fprintf(out, "\r%s%s, %v", text.EraseLine.Sprint(), activity, elapsed.Round(time.Second))
				}
			}
		}
	}()
}

// end erases the line.
func (s *spinner) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
}

func (s *spinner) clear() {
	if s.stop != nil {
		close(s.stop)
		<-s.done
		s.stop = nil
	}
}
