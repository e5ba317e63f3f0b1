package ssh

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"fmt"
	"regexp"
	"strings"
)

// Platform is an operating system and an architecture, with the names that Go and our releases give them.
type Platform struct{ OS, Arch string }

func (p Platform) String() string { return p.OS + "/" + p.Arch }

// goArchitectures has the machines that Go calls by another name than uname does.
var goArchitectures = map[string]string{
	"x86_64": "amd64", "aarch64": "arm64", "i386": "386", "i686": "386", "armv6l": "arm", "armv7l": "arm",
	"loongarch64": "loong64",
}

var unameAnswer = regexp.MustCompile(`uname: (\S+) (\S+)\n`)

// Platform returns the platform of the host.
func (s *Shell) Platform(ctx context.Context) (Platform, error) {
	uname, err := s.Run(ctx, `echo "uname: $(uname -s -m)"`)
	if err != nil {
		return Platform{}, err
	}
	match := unameAnswer.FindStringSubmatch(uname.Output)
	if match == nil {
		return Platform{}, fmt.Errorf("cannot tell the platform: %s", uname.Reason())
	}
	return Platform{OS: strings.ToLower(match[1]), Arch: cmp.Or(goArchitectures[match[2]], match[2])}, nil
}

// PlatformOf returns the platform for which a Go program was built.
func PlatformOf(path string) (p Platform, _ error) {
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return p, err
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "GOOS":
			p.OS = setting.Value
		case "GOARCH":
			p.Arch = setting.Value
		}
	}
	return p, nil
}
