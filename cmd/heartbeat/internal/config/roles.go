package config

import (
	"errors"
	"fmt"
	"strings"

	"heartbeat/gossip/usertext"
)

// Grants are the entries of one role in api.roles: "local", or a kind and a value such as "group:adm".
type Grants []string

const grantForms = "local, user:NAME, group:NAME, token:FILE or cert:NAME"

func (g *Grants) String() string { return strings.Join(*g, ",") }

// Set replaces all entries. Errors do not repeat an entry, which may be a token that was pasted by mistake.
func (g *Grants) Set(text string) error {
	var list Grants
	for i, entry := range usertext.List(text) {
		grant, err := parseGrant(entry)
		if err != nil {
			return fmt.Errorf("entry %d: %w", i+1, err)
		}
		list = append(list, grant)
	}
	*g = list
	return nil
}

func parseGrant(entry string) (string, error) {
	kind, value, _ := strings.Cut(entry, ":")
	switch kind = strings.ToLower(kind); {
	case kind == "local" && value == "":
		return kind, nil
	case kind != "user" && kind != "group" && kind != "token" && kind != "cert":
		return "", errors.New("write " + grantForms)
	case value == "":
		return "", fmt.Errorf("%s: needs a value, with no space after the colon", kind)
	case kind == "token" && !strings.ContainsAny(value, `/\`):
		return "", errors.New("token: takes the path of a file, such as token:/etc/heartbeat/shop.token or token:./shop.token, and never the token itself")
	case kind == "token":
		err := (*path)(&value).Set(value)
		return kind + ":" + value, err
	}
	return kind + ":" + value, nil
}
