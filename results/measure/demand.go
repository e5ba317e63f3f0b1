package measure

// Demand is the Kind of a metric that describes what the workload needs, not what the volume delivers.
const Demand Kind = "demand"

// The metrics of kind Demand. Each is for the whole workload.
const (
	DemandIOPS          = "write_iops"
	DemandRequestedIOPS = "requested_iops"
	DemandWritten       = "written"
	DemandBuffered      = "buffered"
	DemandFsyncs        = "fsyncs"
	DemandSpace         = "space"
)

// SourceLabel is the label of DemandIOPS that names who counted it and DemandWritten.
const SourceLabel = "source"

// The values of SourceLabel.
const (
	SourceDevice  = "device"
	SourceProcess = "process"
)
