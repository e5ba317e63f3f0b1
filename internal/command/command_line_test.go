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
