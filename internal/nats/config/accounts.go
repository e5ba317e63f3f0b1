package config

import (
	"maps"
	"slices"
	"strings"
)

// Account is an account that has JetStream.
type Account struct {
	Name string
	// MaxFile is the most bytes that it may store in files, counting every replica, or 0 for no limit; see workload.NoStorage.
	MaxFile int64
}

// readAccounts reads the accounts block (parseAccounts in nats-server's opts.go).
func (r *reader) readAccounts(s setting) {
	accounts, isBlock := s.value.(*block)
	if !isBlock { // a list of names, none of which has JetStream
		return
	}
	for _, name := range slices.Sorted(maps.Keys(accounts.settings)) {
		account, isBlock := accounts.settings[name].value.(*block)
		if !isBlock || accounts.settings[name].used {
			continue
		}
		for _, s := range account.sorted() {
			if s.key == "jetstream" && !disables(s.value) {
				r.cfg.Accounts = append(r.cfg.Accounts, Account{Name: name, MaxFile: r.readAccountLimits(s)})
			}
		}
	}
}

// disables reports whether the value of an account's jetstream setting turns JetStream off.
func disables(value any) bool {
	text, _ := value.(string)
	return value == false || strings.HasPrefix(strings.ToLower(text), "disable")
}

// readAccountLimits returns the max_file of an account's jetstream setting, or 0 (parseJetStreamForAccount in
// nats-server's opts.go).
func (r *reader) readAccountLimits(jetStream setting) (maxFile int64) {
	limits, isBlock := jetStream.value.(*block)
	if !isBlock {
		return 0
	}
	for _, s := range limits.sorted() {
		switch s.key {
		case "max_file", "max_store", "max_disk", "store", "disk":
			maxFile = r.readStorageLimit(s)
		case "disk_max_stream_bytes", "store_max_stream_bytes":
			r.note("%s: %s is not checked: nats-server refuses a stream with a larger max_bytes", s.position, s.key)
		}
	}
	return maxFile
}
