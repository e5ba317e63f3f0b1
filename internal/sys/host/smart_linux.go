package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// readHealth asks each disk for its health.
func readHealth(ctx context.Context, f *Facts, disks []string) {
	if len(disks) == 0 {
		return
	}
	program, err := exec.LookPath("smartctl")
	if err != nil {
		f.unread("the health of the disks", errors.New("smartctl is not installed here"), "install smartmontools, and run it as root; a cloud's volume has no health to tell")
		return
	}
	for _, name := range disks {
		disk, err := askDisk(ctx, program, name)
		if err != nil {
			f.unread("the health of "+name, err, "run it as root; a cloud's volume has no health to tell")
			continue
		}
		f.Disks = append(f.Disks, disk)
	}
}

// askDisk runs smartctl, which wakes no disk that sleeps (-n standby). Its exit code says
// what is wrong with the disk, so its output counts.
func askDisk(ctx context.Context, program, name string) (Disk, error) {
	cmd := exec.CommandContext(ctx, program, "--json=c", "-n", "standby", "-i", "-H", "-A", "/dev/"+name)
	var out bytes.Buffer
	cmd.Stdout, cmd.WaitDelay = &out, 100*time.Millisecond
	if err := cmd.Run(); out.Len() == 0 {
		return Disk{}, fmt.Errorf("smartctl: %w", errors.Join(err, ctx.Err()))
	}
	return parseDisk(name, out.Bytes())
}

// smart is what is taken of smartctl's document.
type smart struct {
	Model  string `json:"model_name"`
	Scsi   string `json:"scsi_model_name"`
	Status *struct {
		Passed bool `json:"passed"`
	} `json:"smart_status"`
	NVMe *struct {
		Used   int64 `json:"percentage_used"`
		Errors int64 `json:"media_errors"`
	} `json:"nvme_smart_health_information_log"`
	ATA struct {
		Table []struct {
			ID  int `json:"id"`
			Raw struct {
				Value int64 `json:"value"`
			} `json:"raw"`
		} `json:"table"`
	} `json:"ata_smart_attributes"`
	Grown       int64 `json:"scsi_grown_defect_list"`
	Temperature struct {
		Current int64 `json:"current"`
	} `json:"temperature"`
	Tool struct {
		Messages []struct {
			Text string `json:"string"`
		} `json:"messages"`
	} `json:"smartctl"`
}

func parseDisk(name string, document []byte) (Disk, error) {
	var s smart
	if err := json.Unmarshal(document, &s); err != nil {
		return Disk{}, fmt.Errorf("smartctl's answer: %w", err)
	}
	if s.Status == nil && s.NVMe == nil {
		if len(s.Tool.Messages) > 0 {
			return Disk{}, errors.New("smartctl: " + s.Tool.Messages[0].Text)
		}
		return Disk{}, errors.New("the disk tells none")
	}
	disk := Disk{Name: name, Model: cmp.Or(s.Model, s.Scsi), Errors: s.Grown, Celsius: s.Temperature.Current}
	if s.Status != nil {
		disk.Healthy = &s.Status.Passed
	}
	if s.NVMe != nil {
		disk.Worn, disk.Errors = float64(s.NVMe.Used)/100, s.NVMe.Errors
	}
	for _, attribute := range s.ATA.Table {
		switch attribute.ID {
		case 5, 197, 198: // reallocated, pending, uncorrectable sectors
			disk.Errors += attribute.Raw.Value
		}
	}
	return disk, nil
}
