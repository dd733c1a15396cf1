// Package pack is the msgpack encoding of messages and stored state. Most structs are encoded as arrays, so new fields
// must be added at the end.
package pack

import (
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Handle is the encoding of all our messages and files.
var Handle = Bounded(1024, 16)

// Arrays is Handle for public structs, which cannot have the unexported toarray field: it writes them all as arrays.
var Arrays = func() *codec.MsgpackHandle {
	h := Bounded(Handle.MaxInitLen, Handle.MaxDepth)
	h.StructToArray = true
	return h
}()

// Bounded returns that encoding with given decode limits. maxInitLen keeps a length that the input merely claims from
// costing memory, and maxDepth keeps nesting from costing stack.
func Bounded(maxInitLen int, maxDepth int16) *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true, PositiveIntUnsigned: true}
	h.RawToString, h.Canonical = true, true
	h.MaxInitLen, h.MaxDepth = maxInitLen, maxDepth
	return h
}

// Encode returns v, which must consist of numbers, text, bytes, and lists, maps and structs of them.
func Encode(v any) []byte {
	var b []byte
	if err := codec.NewEncoderBytes(&b, Handle).Encode(v); err != nil {
		panic(fmt.Sprintf("cannot encode %T: %v", v, err))
	}
	return b
}

// Decode reads into v what Encode has returned. Whatever b is, the memory taken is proportional to its length.
func Decode(b []byte, v any) error {
	if err := codec.NewDecoderBytes(b, Handle).Decode(v); err != nil {
		return fmt.Errorf("%T of %d bytes: %w", v, len(b), err)
	}
	return nil
}

// Room returns an empty slice for a field that may hold most of a large input, or nil for a small input. Without it the
// decoder copies the field again for every MaxInitLen bytes, which for 64 kB allocates 2 MB.
func Room(input []byte) []byte {
	if len(input) <= 2*Handle.MaxInitLen {
		return nil
	}
	return make([]byte, 0, len(input))
}
