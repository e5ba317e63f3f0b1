package volume

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// resolve returns the absolute path of dir without symlinks. It returns ErrUnusable if there is
// none, as for a container's directory accessed through /proc.
func resolve(dir string) (string, error) {
	original, err := os.Stat(dir)
	if err != nil {
		return "", err
	}
	path, err := filepath.EvalSymlinks(dir) // before Abs, which would clean ".." after a symlink incorrectly
	if err == nil {
		path, err = filepath.Abs(path)
	}
	var resolved fs.FileInfo
	if err == nil {
		resolved, err = os.Stat(path)
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("follow %s: %w", dir, err)
	case err != nil || !os.SameFile(original, resolved):
		return "", fmt.Errorf("%w: %s is in a container, hidden by a mount, or removed: run storebench in the container, or name the volume as this machine has mounted it", ErrUnusable, dir)
	}
	return path, nil
}

// below reports whether path is dir or lies under it; both are clean and
// absolute.
func below(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, dir)
	return ok && (rest == "" || rest[0] == filepath.Separator || dir[len(dir)-1] == filepath.Separator)
}
