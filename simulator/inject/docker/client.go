// Package docker is a client for the few routes of the Docker Engine API that fault injection needs. It works where
// there is no docker command, as in heartbeat's own image, and it never pulls an image.
package docker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Timeout bounds one request. A busy engine takes seconds to start a container.
const Timeout = time.Minute

// connectTimeout bounds the TCP handshake, and that of TLS.
const connectTimeout = 10 * time.Second

// ErrNotFound means that the container or image does not exist.
var ErrNotFound = errors.New("not found in Docker")

// Client talks to one engine, over a Unix socket or TCP.
type Client struct {
	engine    engine
	transport *http.Transport
	version   atomic.Pointer[string] // of the API; nil until the engine has responded
}

// New returns a client of the engine that the docker command would use. It does not connect yet.
func New(ctx context.Context) (*Client, error) {
	e, err := findEngine(ctx)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, e.network, e.address)
	}
	return &Client{engine: e, transport: &http.Transport{
		DialContext: dial, TLSClientConfig: e.tls, TLSHandshakeTimeout: connectTimeout, ResponseHeaderTimeout: Timeout,
		DisableKeepAlives: true,
	}}, nil
}

// preferredVersion is the version of the API that this client is written for, that of Docker 20.10.
const preferredVersion = "1.41"

// negotiate returns the version of the API that the engine supports and that is closest to the preferred one.
func (c *Client) negotiate(ctx context.Context) (string, error) {
	if known := c.version.Load(); known != nil {
		return *known, nil
	}
	body, err := c.send(ctx, "GET", "/version", nil, nil)
	if _, refused := errors.AsType[statusError](err); refused || errors.Is(err, ErrNotFound) {
		// This is not ErrNotFound: there is no engine that could lack a container.
		return "", fmt.Errorf("cannot reach Docker: the request for its version failed (%v); %s", err, c.engine.advice())
	}
	if err != nil {
		return "", err
	}
	defer body.Close()
	var engine struct{ APIVersion, MinAPIVersion string }
	if err := json.NewDecoder(body).Decode(&engine); err != nil || engine.APIVersion == "" {
		return "", fmt.Errorf("%s reports no version of the Docker API: set DOCKER_HOST to the engine's address", c.engine.address)
	}
	version := preferredVersion
	if words.Compare(engine.APIVersion, version) < 0 {
		version = engine.APIVersion
	} else if words.Compare(engine.MinAPIVersion, version) > 0 {
		version = engine.MinAPIVersion
	}
	c.version.Store(&version)
	return version, nil
}

// open sends a request, and returns the body of a successful response as soon as its header has arrived.
func (c *Client) open(ctx context.Context, method, path string, header http.Header, body io.Reader) (io.ReadCloser, error) {
	version, err := c.negotiate(ctx)
	if err != nil {
		return nil, err
	}
	return c.send(ctx, method, "/v"+version+path, header, body)
}

func (c *Client) send(ctx context.Context, method, path string, header http.Header, body io.Reader) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.engine.base+path, body)
	if err != nil {
		return nil, err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), fmt.Errorf("cannot reach Docker: %w; %s", err, c.engine.advice()))
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	problem := struct{ Message string }{resp.Status}
	_ = json.NewDecoder(resp.Body).Decode(&problem) // without a message, the status is the explanation
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%w: %s", ErrNotFound, problem.Message)
	}
	return nil, statusError(problem.Message)
}

// statusError is the message of a response that reports a failure.
type statusError string

func (e statusError) Error() string { return "docker: " + string(e) }

// call sends in and decodes the response into out. Either may be nil.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	var request bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&request).Encode(in); err != nil {
			return err
		}
	}
	body, err := c.open(ctx, method, path, http.Header{"Content-Type": {"application/json"}}, &request)
	if err != nil {
		return err
	}
	defer body.Close()
	if out == nil {
		return nil
	}
	return json.NewDecoder(body).Decode(out)
}

// EnsureImage creates an image from a tar archive of its file system, unless one of that name exists.
func (c *Client) EnsureImage(ctx context.Context, name string, archive io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := c.call(ctx, "GET", "/images/"+name+"/json", nil, nil); !errors.Is(err, ErrNotFound) {
		return err
	}
	body, err := c.open(ctx, "POST", "/images/create?fromSrc=-&repo="+name, nil, archive)
	if err != nil {
		return err
	}
	defer body.Close()
	for progress := json.NewDecoder(body); progress.More(); {
		var step struct{ ErrorDetail struct{ Message string } }
		if err := progress.Decode(&step); err != nil {
			return err
		}
		if step.ErrorDetail.Message != "" {
			return fmt.Errorf("cannot create the image %s: %s", name, step.ErrorDetail.Message)
		}
	}
	return nil
}
