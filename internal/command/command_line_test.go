package command

import (
	"strings"
	"testing"
)

func TestCommandLineHasNoSecret(t *testing.T) {
	for _, args := range []string{
		"check nats://a:4222 --user s3cret", "check nats://a:4222 --user=s3cret --password s3cret", "check --token=s3cret nats://a",
		"check nats://s3cret@a:4222", "check nats://bob:s3cret@a:4222,nats://bob:s3cret@b:4222", "check wss://a/?token=s3cret",
		"check /data --workload-from=https://bob:s3cret@a:8222/jsz?key=s3cret", "check /data --workload-from bob:s3cret@a:8222",
		"check /data --workload-from https://a/s.json?sig=s3cret", "check nats://a --password --token --token s3cret",
		"check /data --workload-from https://a/jsz?user=a@b.c&token=s3cret", "check nats://bob:s3cret?x@a",
		"k8s check --servers 3 --overrides {spec:{containers:[{env:[{value:s3cret}]}]}}", "k8s check --overrides={value:s3cret}",
	} {
		words := strings.Fields(args)
		if got := CommandLine(words); strings.Contains(got, "s3cret") || !strings.HasPrefix(got, "storebench "+words[0]+" ") {
			t.Errorf("%s is recorded as %s", args, got)
		}
	}
}

func TestCommandLineCanBePasted(t *testing.T) {
	args := []string{"check", "ops@nats-0:/data", "/mnt/my disk", "--threshold", "fsync.p99<10ms", "--creds", "app.creds"}
	const want = "storebench check ops@nats-0:/data '/mnt/my disk' --threshold 'fsync.p99<10ms' --creds app.creds"
	if got := CommandLine(args); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A secret is hidden wherever it stands in an address, and however the address is passed.
func TestCommandLineHidesEveryFormOfAddress(t *testing.T) {
	for _, scheme := range []string{"", "http://", "nats://"} {
		for _, form := range []string{
			"s3cret@h:8222", "s3cret@h:8222/jsz", "me:s3cret@h", "me:s3cret@h/a.json", "me:a'b s3cret@h", "a/s3cret=@h:8222",
			"h:8222/jsz?token=s3cret", "h:8222?s3cret", "h:8222/jsz#s3cret", "h/jsz?token=s3cret.json", "[::1]:8222/?s3cret",
			"h:8222?me=a@b&token=s3cret", "me:s3cret#1@h:8222", "a:4222,s3cret@b:4222", "s3cret@a:4222,tls://s3cret@b:4222?s3cret",
		} {
			address := scheme + form
			for _, args := range [][]string{{address}, {"-v", address}, {"--workload-from", address}, {"--workload-from=" + address}} {
				if got := CommandLine(args); strings.Contains(got, "s3cret") {
					t.Errorf("%q is recorded as %s", args, got)
				}
			}
		}
	}
	for address, want := range map[string]string{
		"s3cret@h": "'…@h'", "h?s3cret": "'h?…'", "h:8222/jsz?token=s3cret": "'h:8222/jsz?…'", "./a@b.yaml": "./a@b.yaml",
	} {
		if got := CommandLine([]string{"--workload-from", address}); got != "storebench --workload-from "+want {
			t.Errorf("%s is recorded as %s, want %s", address, got, want)
		}
	}
}

func TestCommandLineKeepsVolumes(t *testing.T) {
	for _, volume := range []string{
		"h:/srv/data/@nats", "ops@h:/srv/@nats", "ops@h:~/@nats", "ops@[::1]:/srv/@nats", "ssh://ops@h:2222/srv/@nats",
		"ssh://[::1]/@nats", "/srv/@nats", "data/@nats", "/mnt/a#b=c",
	} {
		if got := CommandLine([]string{"check", volume}); strings.ReplaceAll(got, "'", "") != "storebench check "+volume {
			t.Errorf("%s is recorded as %s", volume, got)
		}
	}
}
