package docker

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"heartbeat/gossip/usertext"
)

const (
	defaultSocket = "/var/run/docker.sock"
	defaultPort   = "2375" // the docker command also uses it with TLS
)

// engine says how to reach a Docker engine.
type engine struct {
	network, address string      // to dial
	base             string      // the URL before the API's paths
	tls              *tls.Config // nil for plain HTTP
}

// tlsSettings are those of the environment or of a Docker context.
type tlsSettings struct {
	enabled, verify bool
	directory       string // with ca.pem, and optionally cert.pem and key.pem
	// systemRoots lets ca.pem be missing, as it may be in a context.
	systemRoots bool
}

// findEngine follows the docker command: DOCKER_HOST comes first, and then the current context.
func findEngine(ctx context.Context) (engine, error) {
	host, settings := strings.TrimSpace(os.Getenv("DOCKER_HOST")), tlsFromEnvironment()
	if host != "" {
		return parseEngine(host, settings)
	}
	out, err := exec.CommandContext(ctx, "docker", "context", "inspect", "-f", "{{json .}}").Output()
	if errors.Is(err, exec.ErrNotFound) {
		return parseEngine("unix://", settings)
	}
	var current struct {
		Name      string
		Endpoints map[string]struct {
			Host          string
			SkipTLSVerify bool
		}
		TLSMaterial map[string][]string
		Storage     struct{ TLSPath string }
	}
	if err == nil && strings.TrimSpace(string(out)) != "" { // Podman's docker command prints nothing
		err = json.Unmarshal(out, &current)
	}
	if err != nil {
		return engine{}, fmt.Errorf("cannot find the Docker engine: docker context inspect: %w; set DOCKER_HOST", err)
	}
	endpoint := current.Endpoints["docker"]
	if current.Name != "default" { // which stands for the environment
		settings = tlsSettings{
			enabled:     endpoint.SkipTLSVerify || len(current.TLSMaterial["docker"]) > 0,
			verify:      !endpoint.SkipTLSVerify,
			directory:   filepath.Join(current.Storage.TLSPath, "docker"),
			systemRoots: true,
		}
	}
	return parseEngine(cmp.Or(endpoint.Host, "unix://"), settings)
}

// tlsFromEnvironment takes any value as true, even 0, because the docker command does. DOCKER_CERT_PATH alone does not
// enable TLS.
func tlsFromEnvironment() tlsSettings {
	home, _ := os.UserHomeDir() // without one, the error names the missing file
	verify := os.Getenv("DOCKER_TLS_VERIFY") != ""
	return tlsSettings{
		enabled:   verify || os.Getenv("DOCKER_TLS") != "",
		verify:    verify,
		directory: cmp.Or(os.Getenv("DOCKER_CERT_PATH"), os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker")),
	}
}

// parseEngine reads unix://PATH or [tcp://][HOST][:PORT][/PATH].
func parseEngine(host string, settings tlsSettings) (engine, error) {
	scheme, rest, found := strings.Cut(host, "://")
	if !found {
		scheme, rest = "tcp", host
	}
	if scheme == "unix" {
		return engine{network: "unix", address: cmp.Or(rest, defaultSocket), base: "http://docker"}, nil
	}
	if scheme != "tcp" {
		return engine{}, fmt.Errorf("a Docker engine at %s:// is not supported: "+
			"set DOCKER_HOST to a unix:// or tcp:// address, or run this command on the engine's host", scheme)
	}
	u, err := url.Parse("tcp://" + rest)
	if err != nil || !found && u.Host == "" {
		// The address is not repeated, because it may contain a password.
		return engine{}, errors.New("the Docker engine's address is invalid: set DOCKER_HOST to unix://PATH or tcp://HOST:PORT")
	}
	e := engine{network: "tcp", address: net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), defaultPort))}
	scheme = "http"
	if settings.enabled {
		scheme = "https"
		if e.tls, err = settings.load(); err != nil {
			return engine{}, fmt.Errorf("cannot use TLS with the Docker engine: %w; "+
				"set DOCKER_CERT_PATH to the directory of ca.pem, cert.pem and key.pem", err)
		}
	}
	e.base = (&url.URL{Scheme: scheme, Host: e.address, Path: strings.TrimSuffix(u.Path, "/")}).String()
	return e, nil
}

func (s tlsSettings) load() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: !s.verify}
	ca := filepath.Join(s.directory, "ca.pem")
	if s.verify && (exists(ca) || !s.systemRoots) {
		pem, err := usertext.ReadPEM(ca)
		if err != nil {
			return nil, err
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", ca)
		}
	}
	cert, key := filepath.Join(s.directory, "cert.pem"), filepath.Join(s.directory, "key.pem")
	if exists(cert) && exists(key) {
		pair, err := usertext.ReadKeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("%s and %s: %w", cert, key, err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// advice says what to check when the engine cannot be reached.
func (e engine) advice() string {
	switch {
	case e.network == "unix":
		return "check that it runs and that this user may open " + e.address
	case e.tls != nil:
		return "check that it serves TLS at " + e.address + ", and the certificates in DOCKER_CERT_PATH"
	}
	return "check that it listens at " + e.address + ", and set DOCKER_TLS_VERIFY=1 if it requires TLS"
}
