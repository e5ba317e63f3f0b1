//go:build !linux

package worker

// platformVolumeErrnos is empty: Linux's additional error numbers mean something else here
// (on macOS, EILSEQ is a file name that is not UTF-8).
var platformVolumeErrnos []error
