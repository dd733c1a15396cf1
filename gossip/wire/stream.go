package wire

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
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
