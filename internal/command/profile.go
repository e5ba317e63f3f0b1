package command

import (
	"context"

	"github.com/spf13/cobra"

	"storebench/internal/profiles"
	"storebench/internal/text/cmderr"
)

// ReadProfileSource returns the unparsed text of a built-in profile or a file, which may be a pipe.
func ReadProfileSource(ctx context.Context, name string) (profiles.ProfileText, error) {
	var source profiles.ProfileText
	err := cmderr.Interruptible(ctx, func() (err error) {
		source, err = profiles.Read(name)
		return cmderr.AsUsage(err)
	})
	if err != nil {
		return profiles.ProfileText{}, err
	}
	return source, nil
}

// LoadProfile reads and parses a built-in profile or a profile file.
func LoadProfile(cmd *cobra.Command, name string) (*profiles.Profile, error) {
	source, err := ReadProfileSource(cmd.Context(), name)
	if err != nil {
		return nil, err
	}
	return ParseProfile(cmd, source)
}

// ParseProfile parses a profile, and prints its warnings. An invalid one is a usage error.
func ParseProfile(cmd *cobra.Command, source profiles.ProfileText) (*profiles.Profile, error) {
	p, err := source.Parse()
	if err != nil {
		return nil, cmderr.AsUsage(err)
	}
	PrintLines(cmd, "warning: ", p.Warnings)
	return p, nil
}
