package wire

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
)

const (
	nonceSize = 12
	tagSize   = 16
	// With version 0 the plaintext is padded, with version 1, which every peer of today sends, it is not.
	paddedVersion, plainVersion = 0, 1
)

var (
	errCipherVersion = errors.New("it is not encrypted, or uses an unknown encryption version")
	errNoKey         = errors.New("no installed key can decrypt it")

	// errPadded: the packet was made with one of our keys, but says that its plaintext is padded. No peer of today pads,
	// and nothing authenticates the version: anyone who has recorded a packet can change it. The engine then takes
	// the last byte for the length of the padding, and panics when that is longer than the packet.
	errPadded = fmt.Errorf("%w: it uses an obsolete encryption version", ErrUnsafe)
)

// newAEAD returns AES-GCM whose sealed form is nonce, ciphertext, tag, as the engine sends it.
func newAEAD(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// opener opens encrypted packets. It keeps the cipher of each installed key, because to derive one costs more than to
// open a packet with it. Safe for concurrent use.
type opener struct {
	ready atomic.Pointer[[]keyCipher]
}

type keyCipher struct {
	key  []byte
	aead cipher.AEAD // nil for a key of a length that AES has not
}

// ciphers returns the ciphers of keys, in their order. Two goroutines that see a rotation at the same time may both
// derive and store: both are right, and whoever stored old keys is corrected by the next packet.
func (o *opener) ciphers(keys [][]byte) []keyCipher {
	var known []keyCipher
	if p := o.ready.Load(); p != nil {
		known = *p
	}
	if sameKeys(known, keys) {
		return known
	}
	fresh := make([]keyCipher, len(keys))
	for i, key := range keys {
		fresh[i].key = bytes.Clone(key)
		fresh[i].aead, _ = newAEAD(key)
	}
	o.ready.Store(&fresh)
	return fresh
}

func sameKeys(known []keyCipher, keys [][]byte) bool {
	return slices.EqualFunc(known, keys, func(c keyCipher, key []byte) bool { return bytes.Equal(c.key, key) })
}

// open decrypts sealed into dst[:0], which should have room for all of sealed, with whichever of keys fits.
func (o *opener) open(dst, sealed, label []byte, keys [][]byte) ([]byte, error) {
	if len(sealed) == 0 || sealed[0] > plainVersion {
		return nil, errCipherVersion
	}
	if len(sealed) < 1+nonceSize+tagSize {
		return nil, errTruncated
	}
	for _, c := range o.ciphers(keys) {
		if c.aead == nil {
			continue
		}
		plain, err := c.aead.Open(dst[:0], nil, sealed[1:], label)
		if err != nil {
			continue
		}
		if sealed[0] == paddedVersion {
			return nil, errPadded
		}
		return plain, nil
	}
	return nil, errNoKey
}

// Wrap turns a memberlist message into a packet, as memberlist would: encrypted unless key is empty, labeled unless
// label is empty, and without a checksum. It fails if the label exceeds 255 bytes or the key is not 16, 24 or 32 bytes
// long.
func Wrap(message []byte, label string, key []byte) ([]byte, error) {
	if len(label) > maxLabel {
		return nil, fmt.Errorf("wrap a message: the label has %d bytes, the limit is %d", len(label), maxLabel)
	}
	packet := behindLabel(label, 1+nonceSize+len(message)+tagSize)
	if len(key) == 0 {
		return append(packet, message...), nil
	}
	aead, err := newAEAD(key)
	if err != nil {
		return nil, fmt.Errorf("wrap a message: %w", err)
	}
	return aead.Seal(append(packet, plainVersion), nil, message, []byte(label)), nil
}

// WrapStream is like Wrap for the start of a stream, where the encrypted part has a length prefix.
func WrapStream(message []byte, label string, key []byte) ([]byte, error) {
	if len(key) == 0 || len(label) > maxLabel {
		return Wrap(message, label, nil)
	}
	aead, err := newAEAD(key)
	if err != nil {
		return nil, fmt.Errorf("wrap a message: %w", err)
	}
	sealed := 1 + nonceSize + len(message) + tagSize
	stream := behindLabel(label, 5+sealed)
	head := binary.BigEndian.AppendUint32([]byte{typeEncrypt}, uint32(sealed))
	stream = append(append(stream, head...), plainVersion)
	return aead.Seal(stream, nil, message, append(head, label...)), nil
}

// UnwrapStream is the inverse of WrapStream. The label may be missing, as it is in responses. A stream that is not
// encrypted is returned as it is, whatever the keys.
func UnwrapStream(stream []byte, label string, keys [][]byte) (message []byte, encrypted bool, err error) {
	stream = bytes.TrimPrefix(stream, behindLabel(label, 0))
	if len(stream) == 0 || stream[0] != typeEncrypt {
		return stream, false, nil
	}
	c := cursor{b: stream[1:]}
	sealed := c.take(c.length(4))
	if c.err != nil {
		return nil, false, c.err
	}
	message, err = new(opener).open(nil, sealed, append(stream[:5:5], label...), keys)
	return message, true, err
}

// behindLabel returns what stands before everything of a cluster with that label, with room for so many bytes more.
func behindLabel(label string, room int) []byte {
	b := make([]byte, 0, 2+len(label)+room)
	if label == "" {
		return b
	}
	return append(append(b, typeLabel, byte(len(label))), label...)
}
