//go:build !linux

package volume

import (
	"context"
	"fmt"
	"runtime"
)

// searchScopeOf fails, which limits the search to the directory and its parents.
func searchScopeOf(string) (searchScope, error) {
	return searchScope{}, fmt.Errorf("look up mount points on %s: %w", runtime.GOOS, ErrNotSupported)
}

// searchOpenFiles records that open files can only be searched on Linux.
func (s *storeSearcher) searchOpenFiles(string) error {
	s.addSkipped("the open files of processes are not checked on %s", runtime.GOOS)
	return nil
}

// searchServers finds nothing, because processes can only be searched on Linux.
func (s *storeSearcher) searchServers(string, StoreLocator) error { return nil }

func hasOpenFiles(string) bool { return false }

// OtherRuns returns nothing, because other runs can only be found on Linux.
func (s *Scratch) OtherRuns(context.Context) ([]OtherRun, error) { return nil, nil }
