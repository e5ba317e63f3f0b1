package host

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseSMART(t *testing.T) {
	for name, test := range map[string]struct {
		output string
		want   Disk
		err    string
	}{
		"NVMe": {`{"model_name":"SAMSUNG MZVL2","smart_status":{"passed":false},"nvme_smart_health_information_log":{"percentage_used":103,"media_errors":7},"temperature":{"current":41}}`,
			Disk{Name: "x", Model: "SAMSUNG MZVL2", Healthy: new(false), EnduranceUsed: 1.03, Errors: 7}, ""},
		"SATA": {`{"model_name":"ST4000","smart_status":{"passed":true},"ata_smart_attributes":{"table":[{"id":5,"raw":{"value":8}},{"id":9,"raw":{"value":40000}},{"id":197,"raw":{"value":1}}]}}`,
			Disk{Name: "x", Model: "ST4000", Healthy: new(true), Errors: 9}, ""},
		"SAS":      {`{"scsi_model_name":"HGST","smart_status":{"passed":true},"scsi_grown_defect_list":3}`, Disk{Name: "x", Model: "HGST", Healthy: new(true), Errors: 3}, ""},
		"virtual":  {`{"smartctl":{"messages":[{"string":"/dev/vda: Unable to detect device type","severity":"error"}]}}`, Disk{}, "Unable to detect"},
		"none":     {`{}`, Disk{}, "no SMART data"},
		"not JSON": {`smartctl 7.3`, Disk{}, "parse smartctl output"},
	} {
		got, err := parseSMART("x", []byte(test.output))
		wrongError := (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err)
		if diff := cmp.Diff(test.want, got); diff != "" || wrongError {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}
