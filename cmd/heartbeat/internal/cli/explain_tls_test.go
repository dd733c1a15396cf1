package cli

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestTLSErrorsNameTheirCause(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}
	server.StartTLS()
	defer server.Close()
	roots := server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	for name, c := range map[string]struct {
		tls  *tls.Config
		code int
		hint string
	}{
		"no TLS":                 {nil, exitFailed, "--tls-ca"},
		"no certificate":         {&tls.Config{RootCAs: roots}, exitUnauthorised, "--tls-cert"},
		"an invalid certificate": {&tls.Config{RootCAs: roots, Certificates: server.TLS.Certificates}, exitUnauthorised, "--tls-cert"},
	} {
		api, err := httpapi.NewClient(httpapi.ClientConfig{Address: server.Listener.Addr().String(), TLS: c.tls})
		if err != nil {
			t.Fatal(err)
		}
		_, err = api.Info(t.Context())
		f, ok := errors.AsType[*failure](explain(t.Context(), api, err))
		if !ok || f.code != c.code || !strings.Contains(f.hint, c.hint) {
			t.Errorf("%s: %v gives %#v", name, err, f)
		}
	}
}
