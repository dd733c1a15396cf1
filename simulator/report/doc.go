// Package report formats simulation results as terminal text, self-contained HTML and JUnit XML, and provides the JSON
// Schema of result.json. [Progress] tells how things go meanwhile.
//
// It knows no engine. Everything that it shows comes from a result, and with
// it from a scenario file that somebody else may have written: names and texts
// are escaped in every format. All functions are safe for concurrent use.
package report
