package wire

import "bytes"

// Opening inspects an inbound push/pull to determine whether the peer understands heartbeat's messages. Write the
// stream's bytes to it; it retains only the beginning. The zero value is ready to use. It is not safe for concurrent
// use.
type Opening struct {
	head []byte // the first maxOpening bytes at most
	tail []byte // the last ones, for what a read has cut in two
	told bool   // a StateSync of ours is in it
}

const (
	typePushPull = 6
	typeEncrypt  = 10
	// maxOpening holds a label, the header and one member with the longest name and the most metadata.
	maxOpening = 2 << 10
)

// syncBegins is how each StateSync begins: its header, and the map whose key is the count of records.
var syncBegins = []byte{magic, version, typeStateSync, 0x81, 0xa1, 'n'}

// Write takes the next bytes of the stream. It never fails.
func (o *Opening) Write(p []byte) (int, error) {
	if room := maxOpening - len(o.head); room > 0 {
		o.head = append(o.head, p[:min(room, len(p))]...)
	}
	if !o.told {
		keep := len(syncBegins) - 1
		seam := append(o.tail, p[:min(keep, len(p))]...)
		o.told = bytes.Contains(seam, syncBegins) || bytes.Contains(p, syncBegins)
		if len(p) >= keep {
			seam = p
		}
		o.tail = bytes.Clone(seam[max(0, len(seam)-keep):])
	}
	return len(p), nil
}

// FromAgent reports whether a heartbeat node started the exchange. Such a node sends a StateSync, unless it is joining,
// in which case it lists only itself and its metadata identifies it. An encrypted stream cannot be read here, and
// counts as heartbeat's because the peer needs the cluster's key.
func (o *Opening) FromAgent() bool {
	c := cursor{b: o.head}
	kind := c.first()
	if kind == typeLabel {
		c.take(c.length(1))
		kind = c.first()
	}
	switch {
	case o.told, kind == typeEncrypt:
		return true
	case kind != typePushPull:
		return false
	}
	if c.listLen() != 1 {
		return false
	}
	for range c.mapLen() {
		if string(c.bytes()) == "Meta" {
			return IsOurs(c.bytes())
		}
		c.skip()
	}
	return false
}
