package wire

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// SealFile puts a header before the body, and a newline after it. Checkpoints and the agent's state files have this form:
//
//	heartbeat KIND VERSION <SHA-256 of all that follows this line, in hex>
//	BODY
func SealFile(kind, version string, body []byte) []byte {
	body = append(slices.Clip(body), '\n')
	return append(fmt.Appendf(nil, "heartbeat %s %s %x\n", kind, version, sha256.Sum256(body)), body...)
}

// UnsealFile returns the body that was given to SealFile. It fails unless the data is whole, and has that kind and version.
func UnsealFile(kind, version string, data []byte) ([]byte, error) {
	head, body, _ := bytes.Cut(data, []byte("\n"))
	rest, ours := strings.CutPrefix(string(head), "heartbeat "+kind+" ")
	found, sum, hasSum := strings.Cut(rest, " ")
	switch {
	case !ours:
		return nil, fmt.Errorf("it is damaged or another kind of file: it does not begin with %q", "heartbeat "+kind)
	case hasSum && found != version:
		return nil, fmt.Errorf("it has version %.16q, which needs a newer release", found)
	case sum != fmt.Sprintf("%x", sha256.Sum256(body)):
		return nil, errors.New("its checksum does not match: it is incomplete or was modified")
	}
	return bytes.TrimSuffix(body, []byte("\n")), nil
}
