package config

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/conf"

	"storebench/internal/nats/natsfs"
)

// writeConfig writes files to a new directory and returns the path of nats.conf.
func writeConfig(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "nats.conf")
}

func TestReadConfig(t *testing.T) {
	t.Setenv("STOREBENCH_TEST_KEY", "k3y")
	tests := []struct {
		name, text string
		want       Config
	}{
		{"only store_dir", "store_dir: /data", Config{StoreDir: "/data", Cipher: natsfs.CipherNone}},
		{"byte-order mark", "\ufeffjetstream { sync: always }", Config{JetStream: true, SyncAlways: true, Cipher: natsfs.CipherNone}},
		{"enabled", "jetstream: enabled", Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"true", "jetstream: true\nstore_dir: /data", Config{JetStream: true, StoreDir: "/data", Cipher: natsfs.CipherNone}},
		{"disabled", "jetstream: Disabled", Config{Cipher: natsfs.CipherNone}},
		{"empty block", "jetstream {}", Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"disabled in block", "jetstream { enabled: false, store_dir: /d }", Config{StoreDir: "/d", Cipher: natsfs.CipherNone}},
		{"all", `jetstream {
			store_dir: "/data/nats"
			sync_interval: "30s"
			max_concurrent_io: 16
			cipher: aes
			key: "k"
			max_file_store: 10GB
		}`, Config{JetStream: true, StoreDir: "/data/nats", SyncInterval: 30 * time.Second, MaxConcurrentIO: 16, MaxFileStore: 10 << 30, Cipher: natsfs.CipherAES}},
		{"size of the Helm chart", `{"jetstream": {"max_file_store": 10Gi}}`, Config{JetStream: true, MaxFileStore: 10 << 30, Cipher: natsfs.CipherNone}},
		{"unique tag", `jetstream { unique_tag: "az:" }`, Config{JetStream: true, UniqueTag: "az:", Cipher: natsfs.CipherNone}},
		{"decimal size", "jetstream { max_file: 2G }", Config{JetStream: true, MaxFileStore: 2e9, Cipher: natsfs.CipherNone}},
		{"quoted size", `jetstream { max_file: "2G" }`, Config{JetStream: true, MaxFileStore: 2 << 30, Cipher: natsfs.CipherNone}},
		{"default size", "jetstream { max_file: -1 }", Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"mixed case and aliases", "JetStream { StoreDir: /d, SYNC: Always, Max_Concurrent_IO: 4 }",
			Config{JetStream: true, StoreDir: "/d", SyncAlways: true, MaxConcurrentIO: 4, Cipher: natsfs.CipherNone}},
		{"key only", `jetstream { ek: "k" }`, Config{JetStream: true, Cipher: natsfs.CipherChaCha}},
		{"key from environment", `jetstream { key: $STOREBENCH_TEST_KEY, cipher: ChachaPoly }`, Config{JetStream: true, Cipher: natsfs.CipherChaCha}},
		{"cipher only", "jetstream { cipher: aes }", Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"empty key", `jetstream { key: "" }`, Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"tpm", "jetstream { tpm { keys_file: k.json, cipher: aes } }", Config{JetStream: true, Cipher: natsfs.CipherAES}},
		{"zero interval", `jetstream { sync_interval: "0s" }`, Config{JetStream: true, Cipher: natsfs.CipherNone}},
		{"variable", "MAX_IO: 32\njetstream { max_concurrent_io: $MAX_IO }", Config{JetStream: true, MaxConcurrentIO: 32, Cipher: natsfs.CipherNone}},
		{"json", `{"jetstream": {"max_concurrent_io": 8, "store_dir": "/d"}}`, Config{JetStream: true, StoreDir: "/d", MaxConcurrentIO: 8, Cipher: natsfs.CipherNone}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Read(writeConfig(t, map[string]string{"nats.conf": tt.text}))
			if err != nil {
				t.Fatal(err)
			}
			got.Notes = nil // TestReadConfigNotes
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestReadConfigIncludes(t *testing.T) {
	path := writeConfig(t, map[string]string{
		"nats.conf": "include ./js.conf\nauthorization {\n  include 'auth.conf'\n}\n",
		"js.conf":   "# include nats.conf\njetstream {\n  include \"io.conf\"\n  note: \"include nats.conf\"\n}\n",
		"auth.conf": "user: a, password: b\n", "io.conf": inUTF16("max_concurrent_io: 64\n"),
	})
	got, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	if !got.JetStream || got.MaxConcurrentIO != 64 || len(got.Includes) != 3 {
		t.Errorf("Read = %+v, want JetStream with MaxConcurrentIO 64, from 3 includes", got)
	}
}

// inUTF16 returns ASCII text as PowerShell saves it.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

// A file that Read refuses may still show where its server has the store.
func TestStoreDirWithoutStorageSettings(t *testing.T) {
	for _, text := range []string{"", "port: 4222", "jetstream { max_file: $A_NOT_SET }"} {
		path := writeConfig(t, map[string]string{"nats.conf": text})
		dir, known := StoreDirOf([]string{"-js", "-c", path}, func(string) bool { return true })
		if dir != defaultStoreDir || !known {
			t.Errorf("%q: got %q, %v", text, dir, known)
		}
	}
}

const secret = "S3cr3tV4lue"

func TestReadConfigErrors(t *testing.T) {
	tests := []struct {
		name  string
		files map[string]string
		want  string // in the error
	}{
		{"max_concurrent_io too low", map[string]string{"nats.conf": "jetstream {\n  max_concurrent_io: 3\n}"}, "nats.conf:2:3: max_concurrent_io must be"},
		{"max_concurrent_io too high", map[string]string{"nats.conf": "jetstream { max_concurrent_io: 8193 }"}, "nats.conf:1:13: max_concurrent_io must be"},
		{"max_concurrent_io as string", map[string]string{"nats.conf": "jetstream { max_concurrent_io: " + secret + " }"}, "max_concurrent_io must be"},
		{"interval", map[string]string{"nats.conf": "jetstream {\n sync_interval: \"" + secret + "\"\n}"}, "nats.conf:2:2: sync_interval must be"},
		{"negative interval", map[string]string{"nats.conf": "jetstream { sync_interval: -5 }"}, "sync_interval must be"},
		{"huge interval", map[string]string{"nats.conf": "jetstream { sync_interval: 99999999999999 }"}, "sync_interval must be"},
		{"interval true", map[string]string{"nats.conf": "jetstream { sync_interval: true }"}, "sync_interval must be"},
		{"cipher", map[string]string{"nats.conf": "jetstream { key: k, cipher: " + secret + " }"}, "cipher must be chacha or aes"},
		{"key as number", map[string]string{"nats.conf": "jetstream {\n key: 123454321\n}"}, "nats.conf:2:2: key must be a string"},
		{"jetstream", map[string]string{"nats.conf": "jetstream: " + secret}, "jetstream must be"},
		{"duplicate store_dir", map[string]string{"nats.conf": "store_dir: /" + secret + "\njetstream { store_dir: /" + secret + " }"}, "set twice"},
		{"in an included file", map[string]string{"nats.conf": "jetstream { include js.conf }", "js.conf": "\n\n max_concurrent_io: 1"}, "js.conf:3:2: max_concurrent_io"},
		{"syntax", map[string]string{"nats.conf": "port: 4222\njetstream {\n  key: \"" + secret + "\" \"" + secret + "\"\n}\n"}, "nats.conf:3:"},
		{"escape", map[string]string{"nats.conf": "\npassword: \"" + secret + "\\q\"\n"}, "nats.conf:2:"},
		{"truncated", map[string]string{"nats.conf": "password: \"" + secret}, "unexpected end of file"},
		{"unclosed block", map[string]string{"nats.conf": "jetstream {\n  key: " + secret + "\n"}, "invalid nats-server configuration"},
		{"key without a value", map[string]string{"nats.conf": secret}, "invalid nats-server configuration"},
		{"password with a comma", map[string]string{"nats.conf": "authorization { password: correct," + strings.ToLower(secret) + " }"}, "has no value"},
		{"unquoted value with a comma", map[string]string{"nats.conf": "jetstream { key: correct,horse }"}, "nats.conf:1:26: key has no value"},
		{"number out of range", map[string]string{"nats.conf": "\nport: 99999999999999999999\n"}, "nats.conf:2:"},
		{"date", map[string]string{"nats.conf": "a: 2026-19-41T25:00:00Z\n"}, "nats.conf:1:"},
		{"syntax in an included file", map[string]string{"nats.conf": "a: b\ninclude x.conf", "x.conf": "\npassword: \"" + secret}, "x.conf:2:"},
		{"large include", map[string]string{"nats.conf": "jetstream {}\ninclude x.conf", "x.conf": strings.Repeat(" ", 8<<20+1)}, "nats.conf: the configuration, with any includes, is larger than the limit of 8.0 MiB"},
		{"self include", map[string]string{"nats.conf": "a: 1\ninclude nats.conf"}, "nats.conf:2:"},
		{"include cycle", map[string]string{"nats.conf": "include a.conf", "a.conf": "\ninclude ./nats.conf"}, "a.conf:2:"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Read(writeConfig(t, tt.files))
			if err == nil {
				t.Fatal("Read succeeded, want an error")
			}
			if !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error = %q, want substring %q", err, tt.want)
			}
			if strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "123454321") {
				t.Errorf("error leaks a value: %q", err)
			}
		})
	}
}

// What does not hide a storage setting produces a note, not an error.
func TestReadConfigNotes(t *testing.T) {
	const on = "jetstream { store_dir: /d }\n"
	t.Setenv("STOREBENCH_TEST_BAD", `"`+secret)
	t.Setenv("STOREBENCH_TEST_EMPTY", "")
	plain := Config{JetStream: true, StoreDir: "/d", Cipher: natsfs.CipherNone}
	tests := []struct {
		name  string
		files map[string]string
		want  Config
		note  string // "" for none
	}{
		{"Helm's server_name", map[string]string{"nats.conf": `{"jetstream": {"store_dir": "/d"}, "server_name": $SERVER_NAME}`}, plain, "nats.conf:1:52: an unset variable; ignored"},
		{"password", map[string]string{"nats.conf": on + "authorization { password: $" + secret + " }"}, plain, "nats.conf:2:28: an unset variable"},
		{"routes and tags", map[string]string{"nats.conf": on + "cluster { routes: [$A, $B] }\nserver_tags: [$C]"}, plain, "nats.conf:2:21, "},
		{"prev_key", map[string]string{"nats.conf": "jetstream { store_dir: /d, prev_key: $" + secret + " }"}, plain, "an unset variable"},
		{"malformed environment variable", map[string]string{"nats.conf": on + "port: $STOREBENCH_TEST_BAD"}, plain, "include quotes in its value"},
		{"variable in included file", map[string]string{"nats.conf": on + "include x.conf", "x.conf": "\npid_file: $" + secret}, plain, "x.conf:2:12: an unset variable"},
		{"missing include", map[string]string{"nats.conf": on + "authorization { include auth.conf }"}, plain, "nats.conf:2:25: the included file cannot be read: no such file"},
		{"top-level include", map[string]string{"nats.conf": on + "include ./" + secret}, plain, "nats.conf:2:9: the included file cannot be read"},
		{"include of a directory", map[string]string{"nats.conf": on + "include ."}, plain, "not a regular file"},
		{"absolute include", map[string]string{"nats.conf": on + "include /etc/nats/auth.conf"}, plain, "resolves even an absolute path"},
		{"unquoted duration", map[string]string{"nats.conf": "jetstream { store_dir: /d, sync_interval: 2m }"}, Config{JetStream: true, StoreDir: "/d", SyncInterval: 2e6 * time.Second, Cipher: natsfs.CipherNone}, "nats.conf:1:28: sync_interval is not in quotes"},
		{"keys of a newer server", map[string]string{"nats.conf": on + "max_connect_line: 8k\nallowed_algorithms: [x]"}, plain, ""},
		{"keys that are variables", map[string]string{"nats.conf": "P: 1, port: $P\njetstream { D: /d, store_dir: $D }"}, plain, ""},
		{"unknown key", map[string]string{"nats.conf": "jetstream { store_dir: /d, " + secret + ": 1G }"}, plain, "nats.conf:1:28: storebench does not know this key"},
		{"ignored keys", map[string]string{"nats.conf": "jetstream { store_dir: /d, max_mem: 1G, domain: hub, limits { max_ack_pending: 5 } }"}, plain, ""},
		{"off", map[string]string{"nats.conf": "jetstream: disabled"}, Config{Cipher: natsfs.CipherNone}, "nats.conf:1:1: JetStream is disabled"},
		{"duplicate block", map[string]string{"nats.conf": "jetstream { store_dir: /a, max_concurrent_io: 16 }\n" + on}, plain, "nats.conf:2:1: jetstream is set more than once"},
		{"empty key", map[string]string{"nats.conf": "jetstream { store_dir: /d, key: $STOREBENCH_TEST_EMPTY, cipher: aes }"}, plain, "key is empty, so nats-server silently disables encryption"},
		{"cipher without a key", map[string]string{"nats.conf": "jetstream { store_dir: /d, cipher: aes }"}, plain, "nats.conf:1:28: cipher is set without a key, so nats-server silently disables encryption"},
		{"TPM cipher without a key", map[string]string{"nats.conf": "jetstream { store_dir: /d, tpm { cipher: aes } }"}, plain, "nats.conf:1:34: cipher is set without a key"},
		{"no store_dir", map[string]string{"nats.conf": "jetstream: enabled"}, Config{JetStream: true, Cipher: natsfs.CipherNone}, "uses the temporary directory"},
		{"bcrypt", map[string]string{"nats.conf": on + "authorization { password: $2a$11$W2zko751KUvVy59mUTWmpOdWjpEm5qhcCZRd05GjI/sSOT.xtiHyG }"}, plain, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Read(writeConfig(t, tt.files))
			if err != nil {
				t.Fatal(err)
			}
			notes := strings.Join(got.Notes, "\n")
			got.Notes = nil
			got.Includes = nil
			got.UnreadInclude = "" // TestUnreadInclude
			if tt.note == "" && notes != "" || !strings.Contains(notes, tt.note) {
				t.Errorf("notes = %q, want substring %q", notes, tt.note)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Error(diff)
			}
			if strings.Contains(notes, secret) {
				t.Errorf("notes leak a value: %q", notes)
			}
		})
	}
}

// A server cannot start with an unset variable, so a key that is unset here must exist there.
func TestReadUnsetKeyVariables(t *testing.T) {
	t.Setenv("STOREBENCH_TEST_BAD", `"`+secret)
	const keyNote, cipherNote = "assuming an encrypted store", "assuming chacha"
	for _, tt := range []struct {
		name, text string
		want       natsfs.Cipher
		notes      []string // one substring per note
	}{
		{"key", "key: $" + secret, natsfs.CipherChaCha, []string{keyNote}},
		{"key and cipher", "encryption_key: $" + secret + ", cipher: aes", natsfs.CipherAES, []string{keyNote}},
		{"indirect key", "a: $" + secret + ", key: $a", natsfs.CipherChaCha, []string{keyNote}},
		{"malformed key variable", "key: $STOREBENCH_TEST_BAD", natsfs.CipherChaCha, []string{keyNote}},
		{"TPM key", "tpm { keys_file: $" + secret + ", cipher: aes }", natsfs.CipherAES, []string{keyNote}},
		{"cipher", "key: k, cipher: $" + secret, natsfs.CipherChaCha, []string{cipherNote}},
		{"all", "key: $" + secret + ", cipher: $" + secret + "2", natsfs.CipherChaCha, []string{keyNote, cipherNote}},
		{"cipher without a key", "cipher: $" + secret, natsfs.CipherNone, []string{"cipher is set without a key", "; ignored"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Read(writeConfig(t, map[string]string{"nats.conf": "jetstream { store_dir: /d, " + tt.text + " }"}))
			notes := slices.Concat(got.Notes, got.Assumed)
			if err != nil || got.Cipher != tt.want || len(notes) != len(tt.notes) {
				t.Fatalf("Read = %+v, %v; want cipher %s and %d notes", got, err, tt.want, len(tt.notes))
			}
			for _, words := range tt.notes {
				if !slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, words) }) {
					t.Errorf("no note contains %q: %q", words, notes)
				}
			}
			if strings.Contains(strings.Join(notes, ""), secret) {
				t.Errorf("notes leak a value: %q", notes)
			}
		})
	}
}

// A storage setting that is missing or cannot be read is an error, because the default would understate the load.
func TestReadRequiredValueMissing(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"max_concurrent_io", "jetstream { max_concurrent_io: $IO_NOT_SET }", "nats.conf:1:13: max_concurrent_io is required, but its value is an unset variable"},
		{"empty", "", "nats.conf: the configuration is empty"},
		{"only comments", "# later\n", "nats.conf: the configuration is empty"},
		{"no jetstream", "port: 4222", "nats.conf: the configuration has no jetstream block"},
		{"misspelled block", "jetsream { sync_interval: always }", "has no jetstream block"},
		{"misspelled key", "jetstream { sync-interval: always }", "nats.conf:1:13: nats-server rejects this key: did you mean sync_interval?"},
		{"misplaced key", "jetstream {}\nsync_interval: always", "nats.conf:2:1: nats-server rejects this key: it belongs in the jetstream block"},
		{"byte-order mark in the middle", "jetstream {}\n\ufeffjetstream { sync: always }", "nats.conf:2:1: the key has a byte-order mark"},
		{"zero-width space", "jetstream { \u200bsync: always }", "invisible character"},
		{"misspelled at the top level", "jetstream {}\nsync_intreval: always", "did you mean sync_interval, in the jetstream block?"},
		{"in limits", "jetstream { limits { sync_interval: always } }", "move sync_interval directly into that block"},
		{"in cluster", "jetstream {}\ncluster { sync_interval: always }", "nats.conf:2:11: nats-server rejects this key: it belongs"},
		{"misspelled in cluster", "jetstream {}\ncluster { sync_intreval: always }", "did you mean sync_interval"},
		{"in an account", "jetstream {}\naccounts { A { jetstream { sync: always } } }", "it belongs in the jetstream block"},
		{"encryption in limits", "jetstream { limits { key: k } }", "it belongs in the jetstream block"},
		{"misplaced encryption", "jetstream {}\nkey: k", "it belongs in the jetstream block"},
		{"sync_always", "jetstream { sync_always: true }", "instead of sync_always"},
		{"top-level sync_always", "jetstream {}\nsync_always: true", "instead of sync_always"},
		{"template that the lexer accepts", "jetstream: {{ x }}", "an unrendered template"},
		{"quoted size", `jetstream { max_file_store: "10GB" }`, "max_file_store must be a size such as 10GB, without quotes"},
		{"unset size", "jetstream { max_file: $A_NOT_SET }", "max_file is required, but its value is an unset variable"},
		{"size of an account", "jetstream {}, accounts { A { jetstream { max_file: 1.5 } } }", "max_file must be a size"},
		{"sync", "jetstream { sync_interval: $A_NOT_SET }", "sync_interval is required"},
		{"jetstream", "jetstream: $A_NOT_SET", "jetstream is required"},
		{"missing top-level include", "include js.conf", "cannot determine whether JetStream is enabled"},
		{"missing include in jetstream block", "jetstream { include js.conf }", "the jetstream block is incomplete"},
		{"placeholder", "jetstream {\n  store_dir:\n}\nport: 4222", "nats.conf:2:3: key has no value"},
		{"placeholder before a key", "jetstream {\n  store_dir:\n  max_mem: 1G\n}", "nats.conf:"},
		{"unquoted relative path", "store_dir: ./hub", "a value that starts with a dot must be quoted"},
		{"backslashes", `store_dir: "C:\nats"`, "\\ starts an escape sequence in double quotes"},
		{"truncated list", "cluster { routes: [nats://a:1,\n", "invalid nats-server configuration"},
		{"template", "jetstream {\n  max_mem: {{ .Values.x }}\n}", "an unrendered template"},
		{"ConfigMap", "apiVersion: v1\nkind: ConfigMap\ndata:\n  nats.conf: |\n    port: 4222\n", "kubectl get configmap NAME"},
		{"ConfigMap as JSON", "{\n \"apiVersion\": \"v1\",\n \"data\": {\"nats.conf\": \"jetstream {}\"}\n}", "kubectl get configmap NAME"},
		{"Helm values", "config:\n  jetstream:\n    enabled: true\n", "helm template nats"},
		{"Helm values that the lexer accepts", "config: {jetstream: {enabled: true}}\n", "helm template nats"},
		{"Helm values of a parent chart", "nats: # the subchart\n  config: {}\n", "helm template nats"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Read(writeConfig(t, map[string]string{"nats.conf": tt.text}))
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error = %v, want substring %q", err, tt.want)
			}
		})
	}
}

func TestKeysThatResembleStorageSettings(t *testing.T) {
	doubling := "V0 { a: 1 }\n"
	for i := range 60 {
		doubling += fmt.Sprintf("V%d { a: $V%d, b: $V%[2]d }\n", i+1, i)
	}
	for _, text := range []string{
		`ping_interval: "1m", cluster { ping_interval: "1m" }`,
		"tls { key_file: k, cipher_suites: [a] }",
		"authorization { auth_callout { key: k } }",
		"proxies { trusted: [{key: k}] }",
		"accounts { sync { jetstream { max_file: 1G, store: 1G }, mappings { sync: a } } }",
		"server_metadata { cipher: aes }",
		"JS { sync_interval: always }\njetstream: $JS",
		"cluster { key: a, name: $key }",
		doubling + "cluster: $V60",
	} {
		_, err := Read(writeConfig(t, map[string]string{"nats.conf": "jetstream {}\n" + text}))
		if err != nil {
			t.Errorf("%.80s: %v", text, err)
		}
	}
}

// Only an include at the top level can replace the jetstream block.
func TestUnreadInclude(t *testing.T) {
	for text, want := range map[string]bool{
		"include missing.conf":                   true,
		"include outer.conf":                     true,
		"authorization { include missing.conf }": false,
	} {
		cfg, err := Read(writeConfig(t, map[string]string{"nats.conf": "jetstream {}\n" + text, "outer.conf": "include missing.conf"}))
		if err != nil || (cfg.UnreadInclude != "") != want {
			t.Errorf("%s: got %q, %v", text, cfg.UnreadInclude, err)
		}
	}
}

// Only a check without a directory, and the search for live stores, need store_dir.
func TestUnknownStoreDir(t *testing.T) {
	for text, want := range map[string]string{
		"jetstream { store_dir: $DIR_NOT_SET, sync: always }": "nats.conf:1:13: store_dir is an unset variable",
		"jetstream { sync: always }, store_dir: $HOME/nats":   "nats-server treats everything after the $ as the name",
		"jetstream { sync: always }, store_dir: ${DATA_DIR}":  "use a quoted literal value",
	} {
		path := writeConfig(t, map[string]string{"nats.conf": text})
		cfg, err := Read(path)
		notes := strings.Join(cfg.Notes, "\n")
		if err != nil || !cfg.SyncAlways || !strings.Contains(cfg.StoreDirUnknown, want) || strings.Contains(notes, "not set") {
			t.Errorf("%s: got %+v, %v", text, cfg, err)
		}
		if dir, known := StoreDirOf([]string{"-c", path}, func(string) bool { return true }); known {
			t.Errorf("%s: the server's store is taken to be %q", text, dir)
		}
	}
}

func TestAccounts(t *testing.T) {
	cfg, err := Read(writeConfig(t, map[string]string{"nats.conf": `jetstream { store_dir: /d }
		accounts {
			App { jetstream { max_file: 20GB, max_mem: 1GB } }
			B { JetStream: { disk: 2G } }
			C { jetstream: enabled }
			D { jetstream { max_store: -1 } }
			OFF { jetstream: disabled }
			SYS { users: [{user: a, password: b}] }
		}`}))
	want := []Account{{"App", 20 << 30}, {"B", 2e9}, {"C", 0}, {"D", 0}}
	if err != nil || !slices.Equal(cfg.Accounts, want) || cfg.Notes != nil {
		t.Errorf("got %+v, %v, want the accounts %v", cfg, err, want)
	}
}

// TestJetStreamKeys compares the known keys with those in nats-server's source.
func TestJetStreamKeys(t *testing.T) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/nats-io/nats-server/v2").Output()
	if err != nil {
		t.Fatal(err)
	}
	opts, err := parser.ParseFile(token.NewFileSet(), filepath.Join(strings.TrimSpace(string(dir)), "server", "opts.go"), nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	known := append(slices.Clone(ignoredJetStreamKeys), "store", "store_dir", "storedir", "enable", "enabled", "sync", "sync_interval",
		"max_outstanding_catchup",
		"limits", "max_concurrent_io", "max_file_store", "max_file", "key", "ek", "encryption_key", "cipher", "tpm", "unique_tag")
	var got []string
	ast.Inspect(opts, func(n ast.Node) bool {
		if fn, ok := n.(*ast.FuncDecl); ok {
			return fn.Name.Name == "parseJetStream"
		}
		if clause, ok := n.(*ast.CaseClause); ok {
			for _, label := range clause.List {
				if l, ok := label.(*ast.BasicLit); ok {
					got = append(got, strings.Trim(l.Value, `"`))
				}
			}
		}
		return true
	})
	for _, word := range []string{"disabled", "disable"} { // values of the jetstream setting, not keys
		got = slices.DeleteFunc(got, func(label string) bool { return label == word })
	}
	slices.Sort(known)
	slices.Sort(got)
	if diff := cmp.Diff(known, slices.Compact(got)); diff != "" {
		t.Errorf("(-known +nats-server):\n%s", diff)
	}
}

func TestReadConfigNoFile(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{filepath.Join(dir, "none.conf"), dir} {
		if _, err := Read(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("Read(%q) = %v, want an error with the path", path, err)
		}
	}
}

func FuzzReadConfig(f *testing.F) {
	for _, seed := range [][2]string{
		{"jetstream { key: \"", "\" }"}, {"jetstream { sync_interval: \"", "\", max_concurrent_io: 3 }"},
		{"password: $", "\n"}, {"include ", "\n"}, {"include nats.conf\n", ""}, {"a: [", "]"}, {"a {", "}}"}, {"(", ")"},
		{"a: (\n", "\n)\n"}, {"\"", "\": 1"}, {"a: 12", "k"}, {"jetstream { cipher: ", " }"}, {"}", "{"}, {"a: \"\\x", "\""},
	} {
		f.Add(seed[0], seed[1])
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, before, after string) {
		path := filepath.Join(dir, "nats.conf")
		if err := os.WriteFile(path, []byte(before+secret+after), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := Read(path)
		if err != nil && strings.Contains(err.Error(), secret) {
			t.Errorf("error leaks a value: %v", err)
		}
		if strings.Contains(strings.Join(cfg.Notes, ""), secret) {
			t.Errorf("notes leak a value: %q", cfg.Notes)
		}
	})
}

// FuzzParser compares the loader with nats-server's parser.
func FuzzParser(f *testing.F) {
	for _, seed := range []string{
		"a: 1k, b: [1.5, {c: yes}, [x]] # end\nd {e = $a}", `{"a": {"b": "c\n"}, "d": 10GiB}`, "a: 2026-01-02T03:04:05Z; b 'x'\nc: (\ntext\n)\n",
		"a { b: c }\na { d: $a }", "a: -5\nb: $2a$11$x", "a: [$b]\nb: off", "a {\n b:\n}", "a: ./b", "}", "a: 99999999999999999999", "a: 9\u07c0",
		"a: 10GBiB", "a: [1kii, 2kibb]",
	} {
		f.Add(seed)
	}
	path := filepath.Join(f.TempDir(), "nats.conf")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "include") {
			return // the included files would not exist
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var l loader
		got, err := l.load(path)
		want, natsErr := natsParse(text)
		switch {
		case err != nil && natsErr == nil && !strings.Contains(err.Error(), "has no value") &&
			!strings.Contains(err.Error(), "invisible character"):
			t.Errorf("loader rejects input that nats-server accepts: %v", err)
		case err == nil && natsErr != nil && len(l.unresolved) == 0:
			t.Errorf("loader accepts input that nats-server rejects: %v", natsErr)
		case err == nil && natsErr == nil:
			if diff := cmp.Diff(want, plainValue(got)); diff != "" {
				t.Errorf("(-nats-server +loader):\n%s", diff)
			}
		}
	})
}

// natsParse runs nats-server's parser, which panics on some inputs.
func natsParse(text string) (values any, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("panic")
		}
	}()
	m, err := conf.Parse(text)
	return m, err
}

// plainValue converts v to the representation of nats-server's parser.
func plainValue(v any) any {
	switch v := v.(type) {
	case *block:
		m := map[string]any{}
		for key, s := range v.settings {
			m[key] = plainValue(s.value)
		}
		return m
	case []any:
		all := make([]any, 0, len(v))
		for _, one := range v {
			all = append(all, plainValue(one))
		}
		return all
	}
	return v
}
