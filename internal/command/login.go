package command

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/nats/monitor"
	"storebench/internal/text/cmderr"
)

// LoginFlags connect to a running cluster. Their names and environment variables are the nats CLI's.
type LoginFlags struct{ monitor.Login }

// loginFlag describes a string flag of LoginFlags.
type loginFlag struct {
	value *string
	name  string
	env   string // the environment variable that supplies its default, or ""
	usage string
}

// table returns the string flags, bound to the fields of f.
func (f *LoginFlags) table() []loginFlag {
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

// LoginFlagNames returns the names of the flags of LoginFlags.
func LoginFlagNames() (names []string) {
	for _, flag := range new(LoginFlags).table() {
		names = append(names, flag.name)
	}
	return append(names, "tlsfirst")
}

// AddTo adds the flags to cmd. It skips any that cmd already has, as check has --creds.
func (f *LoginFlags) AddTo(cmd *cobra.Command) {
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

// hostAndPort matches an argument such as nats:4222, which could be an address or a directory.
var hostAndPort = regexp.MustCompile(`^[\w.-]+:\d+$`)

// clientSchemes are the schemes of a NATS client URL. The empty one stands for no URL, as with --context.
var clientSchemes = []string{"", "nats", "tls", "ws", "wss"}

// SelectsCluster reports whether the command's target is a running cluster: args holds a URL, or is empty and
// --context is given. If so, it completes the login from the URL and the environment. Otherwise it returns a
// usage error for any given login flag, except for sharedFlags, which have another use in the command.
func (f *LoginFlags) SelectsCluster(cmd *cobra.Command, args []string, sharedFlags ...string) (bool, error) {
	hasArg := len(args) == 1
	switch {
	case hasArg && hostAndPort.MatchString(args[0]):
		return false, cmderr.Usagef("use nats://%s for a cluster, or ./%[1]s for a directory", args[0])
	case hasArg && strings.Contains(args[0], "://"):
		f.URL = args[0]
	case hasArg || f.Context == "":
		return false, RejectLoginFlags(cmd, sharedFlags...)
	}
	scheme, _, _ := strings.Cut(f.URL, "://")
	if !slices.Contains(clientSchemes, scheme) {
		return false, cmderr.Usagef("expected a directory, or a client URL such as nats://HOST:4222")
	}
	for _, flag := range f.table() {
		*flag.value = cmp.Or(*flag.value, os.Getenv(flag.env))
	}
	return true, nil
}

// RejectLoginFlags returns a usage error for any given login flag, except for sharedFlags.
func RejectLoginFlags(cmd *cobra.Command, sharedFlags ...string) error {
	isShared := func(name string) bool { return slices.Contains(sharedFlags, name) }
	clusterOnly := slices.DeleteFunc(LoginFlagNames(), isShared)
	return FailIfGiven(cmd, "needs a cluster: pass nats://HOST or --context, without a directory", clusterOnly...)
}
