package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
)

// entrances are the functions that start a bubble of virtual time.
var entrances = []string{"synctest.Test", "gossiptest.Run", "bubble.Run"}

// virtualTests returns the tests in dir that reach an entrance, directly or through functions of the test files
// and of a sibling package named harness.
//
// It compares names, not types, and so takes methods of one name for the same. That can only add a test.
func virtualTests(dir string) ([]string, error) {
	users, err := usersByName(dir)
	if err != nil {
		return nil, err
	}
	reached := slices.Clone(entrances)
	for i := 0; i < len(reached); i++ {
		for _, user := range users[reached[i]] {
			if !slices.Contains(reached, user) {
				reached = append(reached, user)
			}
		}
	}
	slices.Sort(reached)
	return slices.DeleteFunc(reached, func(name string) bool {
		return !strings.HasPrefix(name, "Test") || name == "TestMain"
	}), nil
}

// usersByName maps a name to the functions that mention it. The name of a method begins with a dot.
func usersByName(dir string) (map[string][]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	shared, err := filepath.Glob(filepath.Join(dir, "..", "harness", "*.go"))
	if err != nil {
		return nil, err
	}
	users := map[string][]string{}
	for _, path := range slices.Concat(paths, shared) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			user := f.Name.Name
			if f.Recv != nil {
				user = "." + user
			}
			for _, name := range mentions(f) {
				users[name] = append(users[name], user)
				if f.Recv == nil && slices.Contains(shared, path) {
					users[name] = append(users[name], "harness."+user)
				}
			}
		}
	}
	return users, nil
}

func mentions(f *ast.FuncDecl) (names []string) {
	methods := map[*ast.Ident]bool{f.Name: true} // or fields: they name no function of the package
	for node := range ast.Preorder(f) {
		switch node := node.(type) {
		case *ast.Ident:
			if !methods[node] {
				names = append(names, node.Name)
			}
		case *ast.SelectorExpr:
			methods[node.Sel] = true
			names = append(names, "."+node.Sel.Name)
			if from, ok := node.X.(*ast.Ident); ok {
				names = append(names, from.Name+"."+node.Sel.Name)
			}
		}
	}
	return names
}
