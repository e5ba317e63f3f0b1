//go:build e2e

package running

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
)

func newKey(t *testing.T, kind nkeys.PrefixByte) (pair nkeys.KeyPair, public string) {
	t.Helper()
	pair, err := nkeys.CreatePair(kind)
	must(t, err)
	public, err = pair.PublicKey()
	must(t, err)
	return pair, public
}

// tieredAccount returns the configuration of an operator with one account, whose R3 tier has the given limit, and
// the credentials file of a user. Only such an account can have tiers.
func tieredAccount(t *testing.T, maxFile int64) (config, creds string) {
	t.Helper()
	operator, operatorID := newKey(t, nkeys.PrefixByteOperator)
	_, systemID := newKey(t, nkeys.PrefixByteAccount)
	account, accountID := newKey(t, nkeys.PrefixByteAccount)
	user, userID := newKey(t, nkeys.PrefixByteUser)
	sign := func(claims jwt.Claims, signer nkeys.KeyPair) string {
		token, err := claims.Encode(signer)
		must(t, err)
		return token
	}
	limited := jwt.NewAccountClaims(accountID)
	limited.Limits.JetStreamTieredLimits = jwt.JetStreamTieredLimits{"R3": {DiskStorage: maxFile, Streams: -1, Consumer: -1}}
	config = fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload { %[2]s: %q, %s: %q }\n",
		sign(jwt.NewOperatorClaims(operatorID), operator),
		systemID, sign(jwt.NewAccountClaims(systemID), operator), accountID, sign(limited, operator))

	seed, err := user.Seed()
	must(t, err)
	text, err := jwt.FormatUserConfig(sign(jwt.NewUserClaims(userID), account), seed)
	must(t, err)
	creds = filepath.Join(t.TempDir(), "user.creds")
	must(t, os.WriteFile(creds, text, 0o600))
	return config, creds
}

// startCluster starts three servers with the given configuration, and returns the URL of one.
func startCluster(t *testing.T, config string) (url string) {
	t.Helper()
	var listeners []net.Listener // each reserves the route port of a server until that starts
	var routes []string
	for range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		listeners = append(listeners, listener)
		routes = append(routes, fmt.Sprintf("%q", "nats://"+listener.Addr().String()))
	}
	for i, listener := range listeners {
		must(t, listener.Close())
		cluster := fmt.Sprintf("server_name: n%d\ncluster { name: c, listen: %q, routes: [%s] }\n", i, listener.Addr(), strings.Join(routes, ","))
		url = runServer(t, "", cluster+config).ClientURL()
	}
	return url
}

// The servers report the usage of a tier for all replicas, and its limit for one.
func TestTierOverAThirdFull(t *testing.T) {
	t.Parallel()
	const limit, stored, messageSize = 50 << 20, 20 << 20, 512 << 10
	config, creds := tieredAccount(t, limit)
	js := client(t, monitor.Login{URL: startCluster(t, config), Creds: creds})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must(t, jsload.CreateStream(ctx, js, jetstream.StreamConfig{Name: "FILL", Replicas: 3}))
	for range stored / messageSize {
		must(t, jsload.Retry(ctx, func(ctx context.Context) error {
			_, err := js.Publish(ctx, "FILL", make([]byte, messageSize))
			return err
		}))
	}
	var info *jetstream.AccountInfo
	must(t, jsload.Retry(ctx, func(ctx context.Context) (err error) { // the servers exchange their usage periodically
		info, err = js.AccountInfo(ctx)
		if err == nil && info.Tiers["R3"].Store < 3*stored {
			err = fmt.Errorf("the tier's usage is %d, want at least %d", info.Tiers["R3"].Store, 3*stored)
		}
		return err
	}))

	req := request(t)
	g := &req.Profile.Workload.Streams[0]
	g.Rate, g.Replicas = 10, 3
	c := mustCheck(t, req)
	must(t, c.fitAccount(info, true))
	const free = limit - stored
	if want := int64(free * reserveFactor / (reserveFactor + 1)); c.reserve > want || c.reserve < want*9/10 {
		t.Errorf("the check reserves %d bytes of %d that are free, want about %d", c.reserve, free, want)
	}
}
