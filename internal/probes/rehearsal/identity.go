package rehearsal

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/netip"
	"time"
)

// identity is the throwaway key of one host and its self-signed certificate, both in PEM.
type identity struct{ key, certificate []byte }

// newIdentity returns an identity for the host with an address.
func newIdentity(address netip.Addr) (identity, error) {
	// Only the processes of this run trust the certificate, so its dates just have to allow for wrong clocks.
	const validity = 365 * 24 * time.Hour
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return identity{}, err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "storebench " + rand.Text()},
		NotBefore:   time.Now().Add(-validity),
		NotAfter:    time.Now().Add(validity),
		IPAddresses: []net.IP{address.AsSlice()},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return identity{}, err
	}
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	return identity{
		key:         pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encodedKey}),
		certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
	}, err
}

// mutualTLS returns the configuration for both ends of a connection, which requires one of the trusted certificates.
func (id identity) mutualTLS(trusted []byte) (*tls.Config, error) {
	own, err := tls.X509KeyPair(id.certificate, id.key)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(trusted)
	return &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	}, err
}
