package capacity

import (
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// GivenVolume is a volume that the user asks about. The zero value is none.
type GivenVolume struct {
	// Type is the zero value if only the size is known. It must be offered in that size.
	Type volumetype.Type
	Size units.Size
	// Instance is the machine that the volume is attached to, or nil. It may be set without a Size, and then applies to
	// the recommended volume.
	Instance *volumetype.Instance
}

// Supply returns what the volume offers. A provisioned type counts with the most that can be provisioned.
func (v GivenVolume) Supply() Supply {
	if v.Type.Name == "" {
		return Supply{Size: float64(v.Size)}.on(v.Instance)
	}
	limits, _ := v.Type.At(int64(v.Size))
	return supplyOfType(v.Type, limits, int64(v.Size)).on(v.Instance)
}

// HasFixedRates reports whether the IOPS and the throughput follow from the type and the size.
func (v GivenVolume) HasFixedRates() bool { return v.Type.Name != "" && v.Type.Provisioned == nil }

// on returns what a volume offers on an instance, which may be nil.
func (v Supply) on(instance *volumetype.Instance) Supply {
	switch {
	case instance == nil:
	case v.Limits == nil:
		v.Limits = new(instance.Limits())
	default:
		v.Limits = new(v.Limits.On(*instance))
	}
	return v
}
