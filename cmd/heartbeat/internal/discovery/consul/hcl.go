package consul

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/scanner"
	hcltoken "github.com/hashicorp/hcl/hcl/token"
)

// Consul reads its files with version 1 of HCL. Version 2 rejects some that it accepts, such as those with quoted keys
// or commas in a block.

// maxDepth bounds the nesting of blocks, lists and labels, because the parser recurses without a limit.
const maxDepth = 32

// hclToJSON returns the equivalent JSON object. Repeated blocks become a list. Errors never show a value.
func hclToJSON(text []byte) (out []byte, err error) {
	var at hcltoken.Pos
	defer func() {
		if recover() != nil { // the library panics on a number or an escape that is out of range
			out, err = nil, hclError(at, "a number or an escape sequence is invalid")
		}
	}()
	if err := checkTokens(text, &at); err != nil {
		return nil, err
	}
	file, err := parser.Parse(text)
	if fault, ok := errors.AsType[*parser.PosError](err); ok {
		return nil, hclError(fault.Pos, withoutValues(fault.Err.Error()))
	} else if err != nil {
		return nil, fmt.Errorf("not valid HCL (%s)", withoutValues(err.Error()))
	}
	return appendValue(nil, file.Node), nil
}

func hclError(at hcltoken.Pos, cause string) error {
	return fmt.Errorf("not valid HCL (line %d, column %d: %s)", at.Line, at.Column, cause)
}

// withoutValues replaces the library's messages that quote the file.
func withoutValues(message string) string {
	switch {
	case strings.Contains(message, "Unknown token"):
		return "expected a value; put text in double quotes"
	case strings.Contains(message, "expected start of object"):
		return "expected = or { after a key"
	}
	return message
}

// checkTokens enforces maxDepth, and finds the mistakes after which the parser silently drops a part of the file.
func checkTokens(text []byte, at *hcltoken.Pos) (err error) {
	s := scanner.New(text)
	s.Error = func(pos hcltoken.Pos, message string) {
		if err == nil {
			if message == "illegal char" {
				message = `unexpected character; write key = "value" with straight double quotes`
			}
			err = hclError(pos, message)
		}
	}
	var open []hcltoken.Token
	var last hcltoken.Type
	var danglingKey bool // the last token is a word that is not a value
	for words := 0; err == nil; {
		t := s.Scan()
		if t.Type == hcltoken.COMMENT {
			continue
		}
		*at = t.Pos
		if words++; t.Type != hcltoken.IDENT && t.Type != hcltoken.STRING {
			words = 0
		}
		switch t.Type {
		case hcltoken.LBRACE, hcltoken.LBRACK:
			open = append(open, t)
		case hcltoken.RBRACE, hcltoken.RBRACK, hcltoken.EOF:
			opener := map[hcltoken.Type]hcltoken.Type{hcltoken.RBRACE: hcltoken.LBRACE, hcltoken.RBRACK: hcltoken.LBRACK}[t.Type]
			switch {
			case last == hcltoken.ASSIGN:
				return hclError(t.Pos, "expected a value after =")
			case t.Type == hcltoken.EOF && len(open) == 0:
				return err
			case len(open) == 0:
				return hclError(t.Pos, t.Text+" closes nothing")
			case open[len(open)-1].Type != opener:
				return hclError(open[len(open)-1].Pos, open[len(open)-1].Text+" is not closed")
			}
			open = open[:len(open)-1]
			if t.Type == hcltoken.RBRACE && danglingKey {
				return hclError(t.Pos, "expected = or { after a key")
			}
		case hcltoken.NUMBER, hcltoken.FLOAT, hcltoken.STRING, hcltoken.HEREDOC:
			if err == nil {
				t.Value() // if it panics, it does so while the position is known
			}
		}
		if len(open) > maxDepth || words > maxDepth {
			return hclError(t.Pos, fmt.Sprintf("more than %d levels of blocks, lists or labels", maxDepth))
		}
		danglingKey = words > 0 && last != hcltoken.ASSIGN
		last = t.Type
	}
	return err
}

func appendValue(out []byte, node ast.Node) []byte {
	switch n := node.(type) {
	case *ast.LiteralType:
		return appendJSON(out, n.Token.Value())
	case *ast.ListType:
		return appendList(out, n.List)
	case *ast.ObjectType:
		return appendValue(out, n.List)
	case *ast.ObjectList:
		return appendObject(out, n.Items)
	}
	return append(out, "null"...)
}

func appendList(out []byte, items []ast.Node) []byte {
	out = append(out, '[')
	for i, item := range items {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendValue(out, item)
	}
	return append(out, ']')
}

// asBlocks returns the blocks that a value stands for: itself, or the items of a list of objects.
func asBlocks(value ast.Node) (blocks []ast.Node, ok bool) {
	blocks = []ast.Node{value}
	if list, isList := value.(*ast.ListType); isList {
		blocks = list.List
	}
	return blocks, !slices.ContainsFunc(blocks, func(n ast.Node) bool {
		_, isObject := n.(*ast.ObjectType)
		return !isObject
	})
}

// appendObject joins repeated blocks. It keeps any other repeated attribute as a repeated key, which object reports.
func appendObject(out []byte, items []*ast.ObjectItem) []byte {
	type entry struct {
		key    any
		value  ast.Node
		blocks []ast.Node
	}
	var entries []*entry
	blocks := map[any]*entry{}
	for _, item := range items {
		key, value := item.Keys[0].Token.Value(), item.Val
		if len(item.Keys) > 1 { // a "b" {} is a { b {} }
			value = &ast.ObjectType{List: &ast.ObjectList{Items: []*ast.ObjectItem{{Keys: item.Keys[1:], Val: item.Val}}}}
		}
		more, isBlock := asBlocks(value)
		if e := blocks[key]; isBlock && e != nil {
			e.blocks = append(e.blocks, more...)
			e.value = &ast.ListType{List: e.blocks}
			continue
		}
		if entries = append(entries, &entry{key, value, more}); isBlock {
			blocks[key] = entries[len(entries)-1]
		}
	}
	out = append(out, '{')
	for i, e := range entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendValue(append(appendJSON(out, e.key), ':'), e.value)
	}
	return append(out, '}')
}

func appendJSON(out []byte, scalar any) []byte {
	text, _ := json.Marshal(scalar) // strings, booleans and finite numbers
	return append(out, text...)
}
