// Terms checks that each term of a condition in the detector's rules is needed by some transcript. It drops one term
// at a time from the chains of && and ||, and lists those without which all transcripts still pass.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	pkg = "membership"
	// ruleFiles turn evidence into timeouts, probes and verdicts, and count the majority.
	ruleFiles = "mass mass_absence outdated probe quorum verdict verdict_timeout " +
		"majority majority_admission majority_condition majority_count majority_epochs majority_inherit " +
		"majority_isolation majority_readmission majority_removal"
	selector = `package membership
import ("os"; "strconv")
var droppedTerm, _ = strconv.Atoi(os.Getenv("DROPPED_TERM"))`
)

func main() {
	log.SetFlags(0)
	dir, err := filepath.Abs("bin/terms")
	if err != nil {
		log.Fatal(err)
	}
	files := os.Args[1:]
	if len(files) == 0 {
		files = strings.Fields(ruleFiles)
	}
	terms, err := build(dir, files)
	if err != nil {
		log.Fatalf("cannot build the transcripts' test: %v", err)
	}
	if !passesWithout(dir, 0) {
		log.Fatal("the transcripts fail with all terms; fix that first")
	}
	needless := 0
	for i, term := range terms {
		if passesWithout(dir, i+1) {
			needless++
			fmt.Println(i+1, term)
		}
	}
	fmt.Printf("%d of %d terms are needed by no transcript\n", needless, len(terms))
	if needless > 0 {
		os.Exit(1)
	}
}

// build compiles one test executable, in which DROPPED_TERM selects a term, counted from 1.
func build(dir string, files []string) (terms []string, err error) {
	sources := map[string][]byte{"dropped.go": []byte(selector)}
	for _, name := range files {
		sources[name+".go"], terms, err = instrument(filepath.Join(pkg, name+".go"), terms)
		if err != nil {
			return nil, err
		}
	}
	replace := map[string]string{}
	for name := range sources {
		replace[filepath.Join(pkg, name)] = filepath.Join(dir, name+".txt") // or ./... would match it
	}
	sources["overlay"], _ = json.Marshal(map[string]any{"Replace": replace}) // strings always encode
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	for name, source := range sources {
		if err := os.WriteFile(filepath.Join(dir, name+".txt"), source, 0o644); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command("go", "test", "-c", "-vet=off", "-overlay", dir+"/overlay.txt", "-o", dir+"/test", "./"+pkg)
	cmd.Stderr = os.Stderr
	return terms, cmd.Run()
}

// instrument returns the file with a switch for each term, and appends the terms' descriptions.
func instrument(path string, terms []string) ([]byte, []string, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, 0)
	if err != nil {
		return nil, nil, err
	}
	inserts := map[int]string{}
	for node := range ast.Preorder(file) {
		chain, format := logical(node)
		if chain == nil {
			continue
		}
		for _, term := range []ast.Expr{chain.X, chain.Y} {
			if inner, _ := logical(ast.Unparen(term)); inner != nil {
				continue
			}
			from, to := positions.Position(term.Pos()), positions.Position(term.End())
			terms = append(terms, fmt.Sprintf("%s:%d: %s", path, from.Line, source[from.Offset:to.Offset]))
			inserts[from.Offset] += fmt.Sprintf(format, len(terms))
			inserts[to.Offset] += ")"
		}
	}
	var out bytes.Buffer
	for i, b := range source {
		out.WriteString(inserts[i])
		out.WriteByte(b)
	}
	return out.Bytes(), terms, nil
}

// logical returns the node if it is a chain, and the prefix that makes one of its terms neutral.
func logical(node ast.Node) (*ast.BinaryExpr, string) {
	switch chain, _ := node.(*ast.BinaryExpr); {
	case chain == nil:
	case chain.Op == token.LAND:
		return chain, "(droppedTerm == %d || "
	case chain.Op == token.LOR:
		return chain, "(droppedTerm != %d && "
	}
	return nil, ""
}

func passesWithout(dir string, term int) bool {
	cmd := exec.Command(dir+"/test", "-test.run", "^TestTranscripts$", "-test.failfast", "-test.timeout", "10s")
	cmd.Dir, cmd.Env = pkg, append(os.Environ(), fmt.Sprint("DROPPED_TERM=", term))
	return cmd.Run() == nil
}
