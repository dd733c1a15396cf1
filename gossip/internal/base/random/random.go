// Package random selects random elements of a slice.
package random

import (
	"math/rand/v2"
	"slices"
)

// Some returns a list as it is or, when it has more than most entries, so many of them at random.
func Some[T any](list []T, most int) []T {
	if len(list) <= most {
		return list
	}
	return Shuffled(list)[:most]
}

// Shuffled returns a copy of the list in random order.
func Shuffled[T any](list []T) []T {
	list = slices.Clone(list)
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
