package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestRuleFilesHaveTerms(t *testing.T) {
	for name := range strings.FieldsSeq(ruleFiles) {
		if _, terms, err := instrument(filepath.Join("..", "..", pkg, name+".go"), nil); len(terms) == 0 {
			t.Errorf("%s.go has no terms (%v): update ruleFiles", name, err)
		}
	}
}
