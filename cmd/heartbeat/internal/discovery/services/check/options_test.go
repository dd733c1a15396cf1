package check

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

func expectOutcome(t *testing.T, c Check, grade health.Grade, text string) {
	t.Helper()
	c.Timeout = 30 * time.Second
	if err := c.Complete(); err != nil {
		t.Fatal(err)
	}
	if got := c.Look(t.Context()); got.Grade != grade || !strings.Contains(got.Text, text) {
		t.Errorf("%+v: got %+v, want grade %d and %q", c, got, grade, text)
	}
}

func TestHTTPOptions(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Method == "POST" && r.Host == "shop.example" && r.Header.Get("X-Probe") == "1" && string(body) == "{}" {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	url, headers := server.URL, map[string]string{"host": "shop.example", "x-probe": "1"}
	expectOutcome(t, Check{HTTP: url, Method: "POST", Body: "{}", Headers: headers, Status: []int{429}}, health.Passing, "429")
	expectOutcome(t, Check{HTTP: url, Status: []int{429}}, health.Failing, "200")
	expectOutcome(t, Check{HTTP: url, TLSVerify: true}, health.Failing, "the certificate failed verification")
	expectOutcome(t, Check{HTTP: url, TLSVerify: true, TLSCA: ca}, health.Passing, "200")
	expectOutcome(t, Check{HTTP: url, TLSVerify: true, TLSCA: ca, TLSServerName: "other.test"}, health.Failing, "failed verification")
}

func TestTimeoutClosesAHungHandshake(t *testing.T) {
	ln := listen(t)
	go Check{HTTP: "https://" + ln.Addr().String(), Timeout: time.Second}.Look(t.Context())
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.ReadAll(conn); os.IsTimeout(err) {
		t.Error("the connection outlives the check")
	}
}

func TestGRPC(t *testing.T) {
	const prefix = "\x00\x00\x00\x00" // not compressed, and three bytes of the length
	replies := map[string]string{
		prefix + "\x02\n\x00": "\x02\x08\x01", prefix + "\x06\n\x04down": "\x02\x08\x02",
		prefix + "\x07\n\x05empty": "\x00", prefix + "\x06\n\x04torn": "\x03\x08\x01",
	}
	for _, secure := range []bool{false, true} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch reply, known := replies[string(body)]; {
			case r.ProtoMajor != 2 || r.URL.Path != "/grpc.health.v1.Health/Check" || strings.HasSuffix(string(body), "web"):
			case known:
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
				_, _ = io.WriteString(w, prefix+reply)
			default:
				w.Header().Set("Grpc-Status", "5")
			}
		}))
		if server.EnableHTTP2 = secure; secure {
			server.StartTLS()
		} else {
			server.Config.Protocols = new(http.Protocols)
			server.Config.Protocols.SetUnencryptedHTTP2(true)
			server.Start()
		}
		t.Cleanup(server.Close)
		target := server.Listener.Addr().String()
		expectOutcome(t, Check{GRPC: target, TLS: secure}, health.Passing, "SERVING")
		for service, want := range map[string]string{
			"down": "NOT_SERVING", "empty": "UNKNOWN", "torn": "malformed", "other": "does not know", "web": "not a gRPC response",
		} {
			expectOutcome(t, Check{GRPC: target + "/" + service, TLS: secure}, health.Failing, want)
		}
	}
}

func TestRedact(t *testing.T) {
	t.Setenv("PGPASSWORD", "from env")
	c := Check{Run: []string{"sh", "-c", "redis-cli -p 6379 -a arg-one; mysql -parg-two", "--password", "arg-three"}}
	for text, want := range map[string]string{
		"cannot reach postgres://app:p@s/s@db:5432/x": "cannot reach postgres://app:*@db:5432/x",
		"redis://:hunter2@cache":                      "redis://:*@cache",
		"https://hunter2@git/x?api_key=abc&page=2":    "https://*@git/x?api_key=*&page=2",
		"app:hunter2@tcp(db)/x":                       "app:*@tcp(db)/x",
		"host=db password='a b' user=app":             "host=db password=* user=app",
		`{"access_token": "abc", "ok": false}`:        `{"access_token": *, "ok": false}`,
		"Authorization: Basic YTpi":                   "Authorization: Basic *",
		"sent Bearer abc.def":                         "sent Bearer *",
		"6379 rejects arg-one, arg-two, arg-three":    "6379 rejects *, *, *",
		"tried from env":                              "tried *",
		"password authentication failed for app@db":   "password authentication failed for app@db",
	} {
		if got := strings.ReplaceAll(c.redact(text), redacted, "*"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCertificateMustBeCurrent(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	for validFrom, text := range map[time.Duration]string{-time.Hour: "200", -3 * time.Hour: "has expired", time.Hour: "not valid yet"} {
		template := &x509.Certificate{NotBefore: time.Now().Add(validFrom), NotAfter: time.Now().Add(validFrom + 2*time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
		server.EnableHTTP2 = true
		server.StartTLS()
		defer server.Close()
		expectOutcome(t, Check{GRPC: server.Listener.Addr().String(), TLS: true}, health.Failing, text)
		grade := health.Failing
		if text == "200" {
			grade = health.Passing
		}
		expectOutcome(t, Check{HTTP: server.URL}, grade, text)
		expectOutcome(t, Check{HTTP: server.URL, TLSAllowExpired: true}, health.Passing, "200")
	}
}

// The errors of net/http quote a malformed response.
func TestServerTextIsOnlyADetail(t *testing.T) {
	ln := listen(t)
	go func() {
		if conn, err := ln.Accept(); err == nil {
			defer conn.Close()
			_, _ = http.ReadRequest(bufio.NewReader(conn))
			_, _ = conn.Write([]byte("made-up-7f3a9c\r\n\r\n"))
		}
	}()
	found := Check{HTTP: "http://" + ln.Addr().String(), Timeout: time.Minute}.Look(t.Context())
	if found.Text != "no valid response" || !strings.Contains(found.Detail, "made-up-7f3a9c") {
		t.Errorf("got %+v", found)
	}
}
