package host

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// readSMART runs smartctl for each physical disk among devices.
func (m machine) readSMART(ctx context.Context, f *Facts, devices []string) {
	for _, name := range devices {
		hardware := filepath.Join(m.Sys, "block", name, "device")
		driver, _ := os.Readlink(filepath.Join(hardware, "driver"))
		if _, err := os.Stat(hardware); err != nil || filepath.Base(driver) == "virtio_blk" || filepath.Base(driver) == "vbd" {
			continue
		}
		cmd := exec.CommandContext(ctx, "smartctl", "--json=c", "-n", "standby", "-i", "-H", "-A", "/dev/"+name)
		cmd.WaitDelay = 100 * time.Millisecond
		var disk Disk
		output, err := cmd.Output()
		if len(output) > 0 || err == nil { // the exit code is non-zero for an unhealthy disk
			disk, err = parseSMART(name, output)
		}
		if err != nil {
			f.addUnread("SMART health of "+name, err.Error(), "install smartmontools and run as root; cloud volumes have no SMART data")
			continue
		}
		f.Disks = append(f.Disks, disk)
	}
}

// parseSMART parses the output of smartctl --json for the named disk.
func parseSMART(name string, output []byte) (Disk, error) {
	var s struct {
		Model     string                 `json:"model_name"`
		SCSIModel string                 `json:"scsi_model_name"`
		Defects   int64                  `json:"scsi_grown_defect_list"`
		Status    struct{ Passed *bool } `json:"smart_status"`
		NVMe      *struct {
			Used   float64 `json:"percentage_used"`
			Errors int64   `json:"media_errors"`
		} `json:"nvme_smart_health_information_log"`
		ATA struct {
			Table []struct {
				ID  int
				Raw struct{ Value int64 }
			}
		} `json:"ata_smart_attributes"`
		Smartctl struct{ Messages []struct{ String string } }
	}
	switch err := json.Unmarshal(output, &s); {
	case err != nil:
		return Disk{}, fmt.Errorf("parse smartctl output: %w", err)
	case s.Status.Passed != nil || s.NVMe != nil:
	case len(s.Smartctl.Messages) > 0:
		return Disk{}, errors.New("smartctl: " + s.Smartctl.Messages[0].String)
	default:
		return Disk{}, errors.New("the disk has no SMART data")
	}
	disk := Disk{Name: name, Model: cmp.Or(s.Model, s.SCSIModel), Healthy: s.Status.Passed, Errors: s.Defects}
	if s.NVMe != nil {
		disk.EnduranceUsed = s.NVMe.Used / 100
		disk.Errors = s.NVMe.Errors
	}
	for _, a := range s.ATA.Table {
		if a.ID == 5 || a.ID == 197 || a.ID == 198 { // reallocated, pending and uncorrectable sectors
			disk.Errors += a.Raw.Value
		}
	}
	return disk, nil
}
