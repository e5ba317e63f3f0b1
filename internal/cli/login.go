package cli

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/nats/monitor"
)

// loginFlags connect to a running cluster. Their names and environment variables are the nats CLI's.
type loginFlags struct{ monitor.Login }

// loginFlag is a flag of loginFlags, with its environment variable if it has one.
type loginFlag struct {
	value            *string
	name, env, usage string
}

func (f *loginFlags) table() []loginFlag {
	return []loginFlag{
		{
			&f.Context, "context", "",
			"connect with the nats CLI context `NAME`, or a context file; a URL and other flags override it",
		},
		{&f.Creds, "creds", "NATS_CREDS", "credentials `FILE` of the cluster"},
		{&f.NKey, "nkey", "NATS_NKEY", "NKey seed `FILE`"},
		{&f.User, "user", "NATS_USER", "user `NAME`; without a password, a token"},
		{&f.Password, "password", "NATS_PASSWORD", "`PASSWORD` of the user"},
		{&f.Token, "token", "NATS_TOKEN", "authentication `TOKEN`"},
		{&f.Cert, "tlscert", "NATS_CERT", "TLS client certificate `FILE`"},
		{&f.Key, "tlskey", "NATS_KEY", "TLS private key `FILE`"},
		{&f.CA, "tlsca", "NATS_CA", "TLS certificate authority `FILE`"},
		{&f.Domain, "js-domain", "", "JetStream `DOMAIN`"},
		{&f.InboxPrefix, "inbox-prefix", "", "subject `PREFIX` for responses"},
	}
}

// loginFlagNames returns the names of the flags of loginFlags.
func loginFlagNames() (names []string) {
	for _, flag := range new(loginFlags).table() {
		names = append(names, flag.name)
	}
	return append(names, "tlsfirst")
}

// addTo adds the flags, other than those that cmd has already.
func (f *loginFlags) addTo(cmd *cobra.Command) {
	for _, flag := range f.table() {
		if flag.env != "" {
			flag.usage += " ($" + flag.env + ")"
		}
		if cmd.Flags().Lookup(flag.name) == nil {
			cmd.Flags().StringVar(flag.value, flag.name, "", flag.usage)
		}
	}
	cmd.Flags().BoolVar(&f.TLSFirst, "tlsfirst", false, "do the TLS handshake before the server's greeting")
}

var hostAndPort = regexp.MustCompile(`^[\w.-]+:\d+$`)

// selectsCluster reports whether the command is for a running cluster, and completes the login if so. With
// a directory it returns a usage error for any login flag but those in shared.
func (f *loginFlags) selectsCluster(cmd *cobra.Command, args []string, shared ...string) (bool, error) {
	if len(args) == 1 && hostAndPort.MatchString(args[0]) {
		return false, usagef("use nats://%s for a cluster, or ./%[1]s for a directory", args[0])
	}
	if len(args) == 1 && strings.Contains(args[0], "://") {
		f.URL = args[0]
	} else if len(args) == 1 || f.Context == "" {
		own := slices.DeleteFunc(loginFlagNames(), func(name string) bool { return slices.Contains(shared, name) })
		return false, failIfGiven(cmd, "needs a cluster: pass nats://HOST or --context, without a directory", own...)
	}
	if scheme, _, _ := strings.Cut(f.URL, "://"); !slices.Contains([]string{"", "nats", "tls", "ws", "wss"}, scheme) {
		return false, usagef("expected a directory, or a client URL such as nats://HOST:4222")
	}
	for _, flag := range f.table() {
		*flag.value = cmp.Or(*flag.value, os.Getenv(flag.env))
	}
	return true, nil
}
