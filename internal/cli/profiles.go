package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/profiles"
	"storebench/internal/report/checkreport"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

func newProfiles() *cobra.Command {
	list := &cobra.Command{
		Use:   "list",
		Short: "List the built-in profiles",
		Args:  cobra.NoArgs,
		RunE:  listProfiles,
	}
	validate := &cobra.Command{
		Use:     "validate FILE...",
		Short:   "Validate profiles without running them",
		Example: "  storebench profiles validate mine.yaml",
		Args:    cobra.MinimumNArgs(1),
		RunE:    validateProfiles,
	}
	cmd := command.NewParent("profiles", "List, show and validate profiles", list, newShowProfile(), validate)
	cmd.RunE = listProfiles // list is the default subcommand
	return cmd
}

// listProfiles runs profiles list.
func listProfiles(cmd *cobra.Command, _ []string) error {
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%-21s  %s\n", name, p.Description); err != nil {
			return err
		}
	}
	return nil
}

// validateProfiles runs profiles validate. It stops at the first invalid profile.
func validateProfiles(cmd *cobra.Command, names []string) error {
	for _, name := range names {
		p, err := command.LoadProfile(cmd, name)
		if err != nil {
			return err
		}
		if err := validateProfile(p); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s: valid, %d steps, %d thresholds\n",
			escape.Terminal(name), len(p.Steps), len(p.Thresholds))
	}
	return nil
}

// validateProfile returns the error that check would give for p before it touches a volume.
func validateProfile(p *profiles.Profile) error {
	if _, err := engine.ResolveServer(&p.Workload.Server); err != nil {
		return cmderr.Usagef("workload.server.version: %w", err)
	}
	_, err := engine.Prepare(engine.Request{Profile: p})
	return err
}

func newShowProfile() *cobra.Command {
	f := &workloadFlags{draft: true}
	cmd := &cobra.Command{
		Use:   "show PROFILE",
		Short: "Print a profile, optionally with another workload",
		Long: `Print a profile as YAML. Workload and server flags replace its workload. Save
the output, edit it, and pass the file to --profile. For a few changes, write a
file with "extends: raft" and only the keys that differ.

Guide: docs/workloads.md`,
		Example: `  storebench profiles show raft > mine.yaml
  storebench profiles show raft --rate 5000 --size 2KiB --streams 20 --consumers 100 > mine.yaml
  storebench profiles show raft --workload-from streams.yaml --sync default --cipher none > mine.yaml
  storebench profiles show raft --workload-from nats-0:8222 --cipher none > mine.yaml`,
		Args: cobra.MatchAll(rejectExtraSources, cobra.ExactArgs(1)),
		RunE: f.showProfile,
	}
	f.addTo(cmd)
	return cmd
}

// showProfile runs profiles show.
func (f *workloadFlags) showProfile(cmd *cobra.Command, args []string) error {
	source, err := command.ReadProfileSource(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	text, err := f.profileText(cmd, source)
	if err != nil {
		return err
	}
	_, err = cmd.OutOrStdout().Write(text)
	return err
}

// profileText returns the profile as YAML, with the workload that the flags select. If the flags change
// nothing, it returns the original text, which keeps its comments.
func (f *workloadFlags) profileText(cmd *cobra.Command, source profiles.ProfileText) ([]byte, error) {
	p, err := command.ParseProfile(cmd, source)
	if err != nil {
		return nil, err
	}
	originalID := p.ID()
	originalWorkload := p.Workload.Clone()
	const forCluster = false
	extras, err := f.apply(cmd, &p.Workload, forCluster)
	if err != nil {
		return nil, err
	}
	if warning := checkreport.LimitsWarning(p.Workload); warning != "" {
		command.PrintLines(cmd, "warning: ", []string{warning})
	}
	if reflect.DeepEqual(p.Workload, originalWorkload) {
		return source.Text, nil
	}
	if isBuiltIn := slices.Contains(profiles.Names(), p.Name); isBuiltIn {
		// A built-in name and version identify the original workload, so the result becomes a new profile
		// that inherits the thresholds.
		p.Extends = p.Name
		p.Name = "my-" + p.Name
		p.Version = 1
		p.Thresholds = nil
		p.Description = fmt.Sprintf("The steps and thresholds of %s with a custom workload.", originalID)
	}
	text, err := p.YAML(extras.annotations...)
	return append(yamlComments(extras), text...), err
}

// yamlComments formats the notes and the assumptions as YAML comments. Each semicolon-separated clause of a note gets
// its own line.
func yamlComments(extras workloadExtras) []byte {
	var comments []byte
	for _, note := range extras.notes {
		for clause := range strings.SplitSeq(escape.Terminal(note), "; ") {
			comments = fmt.Appendf(comments, "# %s\n", clause)
		}
	}
	for _, assumption := range extras.assumptions {
		comments = fmt.Appendf(comments, "# assumes %s\n", escape.Terminal(assumption))
	}
	return comments
}
