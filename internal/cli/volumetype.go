package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// volumeTypeFlags name the cloud volume type, its size and rates, and the instance type by which a volume is judged.
type volumeTypeFlags struct {
	name     string
	size     units.Size
	rates    volumetype.Rates
	instance string
}

func (f *volumeTypeFlags) addTo(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.name, "volume-type", volumeTypeName, "cloud volume `TYPE`, such as gp2 or gp3\n"+
		", or "+results.OtherVolumeType+". The verdict then counts only the IOPS and throughput that this type "+
		"sustains without burst credits")
	command.AddFlag(cmd, &f.size, "volume-size", command.StorageSize,
		"`SIZE` of the real volume\n, if the tested one only stands in for it. It determines the free space, and the "+
			"limits of --volume-type (default: the size of the file system)")
	command.AddFlag(cmd, &f.rates.IOPS, "volume-iops", positiveNumber, "`N` IOPS that you have provisioned for --volume-type")
	command.AddFlag(cmd, &f.rates.Throughput, "volume-throughput", throughput,
		"throughput that you have provisioned for --volume-type, such as 250MiB/s\n: a `SIZE` per second")
	command.AddFlag(cmd, &f.instance, "instance-type", instanceTypeName,
		"cloud instance `TYPE`, such as m6i.large or D2s_v5\n"+
			", n2-standard-4, or "+results.OtherInstanceType+". The verdict then counts only the IOPS and throughput that "+
			"this machine sustains on its network disks without burst credits")
}

// volumeTypeName parses the name of a volumetype.Type, or results.OtherVolumeType.
func volumeTypeName(text string) (string, error) {
	if strings.EqualFold(text, results.OtherVolumeType) {
		return results.OtherVolumeType, nil
	}
	t, err := volumetype.Find(text)
	if err != nil {
		return "", fmt.Errorf("%w; for any other volume, use %s", err, results.OtherVolumeType)
	}
	return t.Name, nil
}

// instanceTypeName parses the name of a volumetype.Instance, or results.OtherInstanceType.
func instanceTypeName(text string) (string, error) {
	if strings.EqualFold(text, results.OtherInstanceType) {
		return results.OtherInstanceType, nil
	}
	instance, listed := volumetype.FindInstance(text)
	if !listed {
		return "", fmt.Errorf("unknown instance type %q%s; for one that is not listed, name a type with the same or lower "+
			"disk limits, or use %s if you know that it suffices", text, command.DidYouMean(volumetype.NearestInstance(text)), results.OtherInstanceType)
	}
	return instance.Name, nil
}

// validate returns a usage error if the type is not offered for the instance, in the size or with the rates. It rounds the size of a
// cloud volume up to whole GiB.
func (f *volumeTypeFlags) validate() error {
	if err := command.CheckSameVendor(f.name, f.instance); err != nil {
		return err
	}
	t, unknownErr := volumetype.Find(f.name)
	switch hasLimits := unknownErr == nil; {
	case !hasLimits && f.rates != volumetype.Rates{}:
		return cmderr.Usagef("--volume-iops and --volume-throughput need the --volume-type of a cloud volume, such as gp3")
	case !hasLimits:
		return nil
	}
	if f.size == 0 {
		_, err := t.WithRatesAtAnySize(f.rates)
		return cmderr.AsUsage(err)
	}
	size := volumetype.WholeGiB(int64(f.size))
	if _, err := t.At(size); err != nil {
		return cmderr.Usagef("--volume-size: %w", err)
	}
	f.size = units.Size(size)
	_, err := t.WithRates(f.rates, size)
	return cmderr.AsUsage(err)
}

// givenVolume returns the volume that the flags describe when there is none to measure, or a usage error.
func (f *volumeTypeFlags) givenVolume() (volume capacity.GivenVolume, _ error) {
	if f.name != "" && f.size == 0 {
		return volume, cmderr.Usagef("--volume-type needs --volume-size, because --requirements measures no volume")
	}
	if err := f.validate(); err != nil {
		return volume, err
	}
	t, _ := volumetype.Find(f.name)                      // the zero value without a type, or for results.OtherVolumeType
	volume.Type, _ = t.WithRates(f.rates, int64(f.size)) // they are valid
	volume.Size = f.size
	if instance, listed := volumetype.FindInstance(f.instance); listed {
		if t.Name != "" && !t.AttachesTo(instance) {
			return volume, cmderr.Usagef("%s cannot attach %s: change --volume-type or --instance-type", instance.Name, t.Name)
		}
		volume.Instance = &instance
	}
	return volume, nil
}

// applyTo sets the types of a saved check, or of the check and the trials of a plan, if a flag was given.
func (f *volumeTypeFlags) applyTo(file results.File) error {
	if *f == (volumeTypeFlags{}) {
		return nil
	}
	if file.Bench != nil || file.Runs()[0].ChecksCluster() {
		return cmderr.Usagef("--volume-type, --volume-size and --instance-type apply only to the check or the plan of a volume")
	}
	if err := f.validate(); err != nil {
		return err
	}
	for _, run := range file.Runs() {
		if f.name != "" && (f.name != run.KnownType().Name || f.rates != volumetype.Rates{}) {
			run.GivenRates = f.rates
		}
		run.GivenInstanceType = cmp.Or(f.instance, run.GivenInstanceType)
		run.SetVolumeType(f.name, int64(f.size))
		if err := command.CheckSameVendor(run.KnownType().Name, run.GivenInstanceType); err != nil { // one may be the saved one
			return err
		}
	}
	return nil
}
