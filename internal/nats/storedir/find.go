package storedir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// NotStoreError reports that a path is not a JetStream store.
type NotStoreError struct {
	Dir string
	// Nearby is a store above or below Dir, if there is one.
	Nearby string
}

func (e *NotStoreError) Error() string {
	if e.Nearby != "" {
		return fmt.Sprintf("%s is not a JetStream store, but %s is: use that path", e.Dir, e.Nearby)
	}
	return fmt.Sprintf("%s is not a JetStream store: neither it nor its jetstream subdirectory contains ACCOUNT/streams or ACCOUNT/_js_ (use the store_dir of nats.conf)", e.Dir)
}

const (
	// storeName is the directory that nats-server creates in store_dir.
	storeName = "jetstream"
	// maxSearch limits the number of directories examined in a search.
	maxSearch = 1000
)

// Find returns the directory that contains the accounts: dir or its jetstream subdirectory.
// It returns a *NotStoreError if dir is readable and neither is a store.
func Find(dir string) (string, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return "", err
	}
	if !info.IsDir() {
		return "", &NotStoreError{Dir: dir}
	}
	if isStore(dir) {
		return dir, nil
	}
	sub := filepath.Join(dir, storeName)
	if info, err := os.Lstat(sub); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		if target, err := filepath.EvalSymlinks(sub); err == nil && isStore(target) {
			return "", &NotStoreError{Dir: dir, Nearby: target}
		}
	} else if err == nil && info.IsDir() {
		if entries, err := readDir(sub, 1); err != nil {
			return "", err
		} else if len(entries) == 0 || isStore(sub) {
			return sub, nil
		}
	}
	if entries, err := readDir(dir, 1); err != nil {
		return "", err
	} else if len(entries) == 0 && filepath.Base(dir) == storeName {
		return dir, nil
	}
	return "", &NotStoreError{Dir: dir, Nearby: findNearby(dir)}
}

// isStore reports whether dir contains an account. It follows no symbolic link below dir.
func isStore(dir string) bool {
	for _, account := range subdirectories(dir) {
		for _, name := range []string{"streams", "_js_"} {
			if info, err := os.Lstat(filepath.Join(account, name)); err == nil && info.IsDir() {
				return true
			}
		}
	}
	return false
}

// findNearby returns a store above dir or up to two levels below it, or "".
func findNearby(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		for parent := filepath.Dir(abs); parent != filepath.Dir(parent); parent = filepath.Dir(parent) {
			if isStore(parent) {
				return parent
			}
		}
	}
	for _, child := range subdirectories(dir) {
		for _, candidate := range []string{child, filepath.Join(child, storeName)} {
			if isStore(candidate) {
				return candidate
			}
		}
	}
	return ""
}

// subdirectories returns the paths of the directories among the first maxSearch entries of dir.
func subdirectories(dir string) (paths []string) {
	entries, _ := readDir(dir, maxSearch) // a partial result is still useful
	for _, entry := range entries {
		if entry.IsDir() {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// readDir returns up to n entries of dir.
func readDir(dir string, n int) ([]fs.DirEntry, error) {
	f, err := os.Open(dir + "/.") // fails instead of blocking if dir is a FIFO
	if err != nil {
		return nil, err
	}
	defer f.Close()
	entries, err := f.ReadDir(n)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return entries, err
}
