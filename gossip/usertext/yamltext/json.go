package yamltext

import (
	"encoding/json"
	"fmt"
	"strings"

	"heartbeat/gossip/usertext"
)

var (
	jsonString = usertext.Pattern(`"(?:[^"\\]|\\.)*"`)
	jsonEscape = usertext.Pattern(`(?i)\\ud[89ab]..\\ud[c-f]..|\\.`)
)

// fromJSON rewrites the escapes of a JSON file that the YAML library rejects: surrogate pairs, which Python writes for
// emoji. Spaces after each string keep the columns. Other text is returned unchanged.
func fromJSON(text []byte) []byte {
	if !json.Valid(text) {
		return text
	}
	return jsonString().ReplaceAllFunc(text, func(quoted []byte) []byte {
		out := jsonEscape().ReplaceAllFunc(quoted, func(escape []byte) []byte {
			var char string
			if len(escape) > 2 && json.Unmarshal(fmt.Appendf(nil, `"%s"`, escape), &char) == nil {
				return fmt.Appendf(nil, `\U%08X`, []rune(char)[0])
			}
			return escape
		})
		return append(out, strings.Repeat(" ", len(quoted)-len(out))...)
	})
}
