package check

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

// grpcCheck calls grpc.health.v1.Health/Check. Each message has one field, which does not justify a gRPC library.
type grpcCheck struct{ *Check }

func (c grpcCheck) describe() traits {
	target, _, _ := strings.Cut(c.GRPC, "/")
	host, _, _ := net.SplitHostPort(target)
	return networkTraits("grpc", host, "headers tls", c.TLS)
}

func (c grpcCheck) probe(ctx context.Context) health.Outcome {
	target, service, _ := strings.Cut(c.GRPC, "/")
	u := url.URL{Scheme: "http", Host: target, Path: "/grpc.health.v1.Health/Check"}
	if c.TLS {
		u.Scheme = "https"
	}
	message := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), service)
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	req, err := c.request(ctx, http.MethodPost, u.String(), string(frame))
	if err != nil {
		return c.unreached(ctx, err)
	}
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("TE", "trailers")
	var protocols http.Protocols
	protocols.SetHTTP2(c.TLS)
	protocols.SetUnencryptedHTTP2(!c.TLS)
	return c.exchange(req, &protocols, func(resp *http.Response) health.Outcome {
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		// A response without a message has its status in the headers.
		switch code := cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status")); {
		case err != nil:
			return c.unreached(ctx, err)
		case resp.StatusCode != http.StatusOK || code == "":
			return failed("not a gRPC response (HTTP %d)", resp.StatusCode)
		case code == "5":
			return failed("the server does not know this service name")
		case code == "12":
			return failed("the server does not implement grpc.health.v1")
		case code != "0":
			if number, err := strconv.ParseUint(code, 10, 16); err == nil {
				return failed("gRPC status %d", number)
			}
			return failed("invalid gRPC status")
		}
		if status := servingStatus(body); status != "SERVING" {
			return failed("%s", status)
		}
		return health.Outcome{Text: "SERVING"}
	})
}

// servingStatus decodes a HealthCheckResponse behind its compression flag and length.
func servingStatus(frame []byte) string {
	const malformed = "malformed response"
	if len(frame) < 5 || frame[0] != 0 || binary.BigEndian.Uint32(frame[1:]) != uint32(len(frame)-5) {
		return malformed
	}
	var status uint64
	for rest := frame[5:]; len(rest) > 0; {
		number, typ, size := protowire.ConsumeField(rest)
		if size < 0 {
			return malformed
		}
		if _, _, tag := protowire.ConsumeTag(rest); number == 1 && typ == protowire.VarintType {
			status, _ = protowire.ConsumeVarint(rest[tag:])
		}
		rest = rest[size:]
	}
	return cmp.Or(map[uint64]string{1: "SERVING", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}[status], "UNKNOWN")
}
