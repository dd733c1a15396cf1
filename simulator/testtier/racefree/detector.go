//go:build race

package racefree

// Detector tells that the test that asks has the race detector.
const Detector = true
