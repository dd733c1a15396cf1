//go:build !unix

package acceptlog

func openFiles() string { return "" }
