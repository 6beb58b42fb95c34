// Package slice derives one slice from another, in the ways that package slices lacks.
// No function changes its argument, and an empty result is nil.
package slice

import (
	"iter"
	"slices"
)

// Map returns f of each element, in order.
func Map[A, B any](all []A, f func(A) B) (out []B) {
	for _, a := range all {
		out = append(out, f(a))
	}
	return out
}

// Where returns the elements that match, in order.
func Where[T any](all []T, matches func(T) bool) (out []T) {
	for _, x := range all {
		if matches(x) {
			out = append(out, x)
		}
	}
	return out
}

// Pick is Where and Map in one: it returns the values that f gives together with true, in order.
func Pick[A, B any](all []A, f func(A) (B, bool)) (out []B) {
	for _, a := range all {
		if b, wanted := f(a); wanted {
			out = append(out, b)
		}
	}
	return out
}

// Without returns the elements that are in none of the sets, in order.
func Without[T comparable](all []T, sets ...[]T) []T {
	unwanted := slices.Concat(sets...)
	return Where(all, func(x T) bool { return !slices.Contains(unwanted, x) })
}

// Sum adds up f of each element.
func Sum[T any, N ~int | ~int64 | ~uint64](all []T, f func(T) N) (sum N) {
	for _, x := range all {
		sum += f(x)
	}
	return sum
}

// Groups yields the elements that share a key. The keys come in the order of their first elements.
func Groups[T any, K comparable](all []T, keyOf func(T) K) iter.Seq2[K, []T] {
	return func(yield func(K, []T) bool) {
		keys := Map(all, keyOf)
		for i, key := range keys {
			isFirst := slices.Index(keys, key) == i
			if isFirst && !yield(key, Where(all[i:], func(x T) bool { return keyOf(x) == key })) {
				return
			}
		}
	}
}
