package wire

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"errors"
	"io"
)

// EncodeUserStream returns a user message in the form that memberlist reads from a stream, for WrapStream.
func EncodeUserStream(message []byte, compress bool) []byte {
	plain := appendRaw(append(make([]byte, 0, 32+len(message)), byte(User), 0x81), "UserMsgLen")
	plain = append(binary.BigEndian.AppendUint32(append(plain, mpUint32), uint32(len(message))), message...)
	if !compress {
		return plain
	}
	var packed bytes.Buffer
	w := lzw.NewWriter(&packed, lzw.LSB, 8)
	_, _ = w.Write(plain) // a Buffer does not fail
	_ = w.Close()
	head := appendRaw(append(appendRaw([]byte{typeCompress, 0x82}, "Algo"), 0), "Buf")
	return append(binary.BigEndian.AppendUint32(append(head, mpStr32), uint32(packed.Len())), packed.Bytes()...)
}

// maxPingReply is far above the size of an ack or an error.
const maxPingReply = 4096

// ReadPingReply reads the reply to a TCP ping, and returns an error unless it is an ack. A node that cannot decrypt the
// ping replies too, with an error message.
func ReadPingReply(stream io.Reader, label string, keys [][]byte) error {
	reply := make([]byte, maxPingReply)
	for size := 0; size < len(reply); {
		more, err := io.ReadAtLeast(stream, reply[size:], 1)
		if err != nil {
			return err
		}
		size += more
		message, _, err := UnwrapStream(reply[:size], label, keys)
		if err != nil {
			continue // it may be incomplete
		}
		if _, kind, err := expandStream(message); err == nil && kind == byte(Ack) {
			return nil
		}
	}
	return errors.New("the reply to a ping is too long")
}
