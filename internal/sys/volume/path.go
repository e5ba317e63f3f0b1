package volume

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// resolve is the name of dir that is absolute and has no symbolic links. The error wraps ErrUnusable
// where it has none, as a directory in a container that is reached through /proc.
func resolve(dir string) (string, error) {
	meant, err := os.Stat(dir)
	if err != nil {
		return "", err
	}
	path, err := filepath.EvalSymlinks(dir) // first: ".." behind a link leads elsewhere than the names say
	if err == nil {
		path, err = filepath.Abs(path)
	}
	var found fs.FileInfo
	if err == nil {
		found, err = os.Stat(path)
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("follow %s: %w", dir, err)
	case err != nil || !os.SameFile(meant, found):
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
