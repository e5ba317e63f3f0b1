package cli

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/page"
)

// patience is how long a command may be silent on a terminal before it says what it does.
const patience = 2 * time.Second

// atWork is the line on stderr that says what takes long. Its zero value shows none.
type atWork struct {
	mu   sync.Mutex
	stop chan struct{} // nil where nothing is said
	gone chan struct{}
}

// silent is the line of this process.
var silent atWork

// begin says on a terminal what is under way once that takes long, until end is called.
func (a *atWork) begin(out *os.File, what string) {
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
				if time.Since(began) >= patience {
					fmt.Fprint(out, "\r"+text.EraseLine.Sprint())
				}
				return
			case <-tick.C:
				if took := time.Since(began); took >= patience {
					fmt.Fprintf(out, "\r%s%s, %v", text.EraseLine.Sprint(), what, took.Round(time.Second))
				}
			}
		}
	}()
}

// end takes the line away. Nothing is drawn afterwards.
func (a *atWork) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clear()
}

func (a *atWork) clear() {
	if a.stop != nil {
		close(a.stop)
		<-a.gone
		a.stop = nil
	}
}
