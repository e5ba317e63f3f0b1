package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
)

// The generated configuration preserves the keys, and printing the settings does not reveal them.
func TestStoreSettings(t *testing.T) {
	t.Setenv("STOREBENCH_TEST_KEY", "s3cret")
	type settings struct {
		Name, Key, Old string
		Cipher         server.StoreCipher
		Payload        int32
	}
	tests := []struct {
		name, text string
		want       settings
	}{
		{"none", "port: 4222", settings{Payload: 0}},
		{"all", `server_name: n0, max_payload: 8MB, jetstream { key: "s3cret", prev_key: old, cipher: aes, store_dir: /data, max_file_store: 1GB }`, settings{"n0", "s3cret", "old", server.AES, 8 << 20}},
		{"of the environment", `server_name: $POD_NAME, JetStream { ek: $STOREBENCH_TEST_KEY }`, settings{Key: "s3cret"}},
		{"included", `include "keys.conf"`, settings{Key: "s3cret"}},
		{"characters that stand for something", `jetstream { key: "a\"b\\c $d \x01 {" }`, settings{Key: "a\"b\\c $d \x01 {"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s, err := ReadStoreSettings(writeConfig(t, map[string]string{"nats.conf": test.text, "keys.conf": "jetstream { encryption_key: s3cret }"}))
			if err != nil {
				t.Fatal(err)
			}
			opts := &server.Options{}
			if err := opts.ProcessConfigString(s.Config("port: 4223\n", "store_dir: \".\"\n")); err != nil {
				t.Fatal(err)
			}
			got := settings{s.ServerName(), opts.JetStreamKey, opts.JetStreamOldKey, opts.JetStreamCipher, opts.MaxPayload}
			if diff := cmp.Diff(test.want, got); diff != "" || opts.Port != 4223 || opts.StoreDir != "." {
				t.Errorf("(-want +got), port %d, store %s:\n%s", opts.Port, opts.StoreDir, diff)
			}
			if text := fmt.Sprintf("%v %+v %#v %s", s, s, s, s); strings.Contains(text, "s3cret") {
				t.Errorf("it shows itself: %s", text)
			}
		})
	}
}

// Errors never quote keys or variable names.
func TestStoreSettingsErrors(t *testing.T) {
	for text, want := range map[string]string{
		"jetstream { key: $STOREBENCH_TEST_UNSET }":          "set it in the environment of storebench",
		"jetstream { tpm { keys_file: s3cret } }":            "trusted platform module",
		"jetstream { key: s3cret":                            "",
		"jetstream { cipher: aes, key: [ s3cret, s3cret ] }": "must be a string",
	} {
		_, err := ReadStoreSettings(writeConfig(t, map[string]string{"nats.conf": text}))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), "UNSET") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
