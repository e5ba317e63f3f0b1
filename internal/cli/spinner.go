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
	stop chan struct{} // nil where nothing is said
	gone chan struct{}
}

// statusLine is the spinner of this process.
var statusLine spinner

// begin shows what and the elapsed time after spinnerDelay, until end is called.
func (a *spinner) begin(out *os.File, what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clear()
	if !page.IsScreen(out) || barShown.Load() {
		return
	}
	stop, gone := make(chan struct{}), make(chan struct{})
	a.stop, a.gone = stop, gone
	go func() {
		defer close(gone)
		began, tick := time.Now(), time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				if time.Since(began) >= spinnerDelay {
					fmt.Fprint(out, "\r"+text.EraseLine.Sprint())
				}
				return
			case <-tick.C:
				if took := time.Since(began); took >= spinnerDelay {
					fmt.Fprintf(out, "\r%s%s, %v", text.EraseLine.Sprint(), what, took.Round(time.Second))
				}
			}
		}
	}()
}

// end erases the line.
func (a *spinner) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clear()
}

func (a *spinner) clear() {
	if a.stop != nil {
		close(a.stop)
		<-a.gone
		a.stop = nil
	}
}
