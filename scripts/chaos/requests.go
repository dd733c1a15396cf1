//go:build linux

package main

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// kindBegan records the start of a request, so that one that hangs counts too. Text is the kind of the event at its end,
// which has the same Key and Value.
const kindBegan = "began"

// noResponse is the Text of a request that has not ended.
const noResponse = "no response"

// recordRequest records the start and the result of a request. Value is the time of its start.
func recordRequest(kind, key string, send func() (result string)) {
	began := uint64(now())
	record(event{Kind: kindBegan, Key: key, Value: began, Text: kind})
	record(event{Kind: kind, Key: key, Value: began, Text: send()})
}

func (e event) began() time.Duration { return time.Duration(e.Value) }

// requests returns one event for each request that began in this period, in the order of their starts.
func (h history) requests(kind, key string) (all history) {
	ended := map[uint64]bool{}
	for _, e := range slices.Backward(h) {
		switch {
		case e.Key != key || e.began() < h[0].At:
		case e.Kind == kind:
			ended[e.Value] = true
			all = append(all, e)
		case e.Kind == kindBegan && e.Text == kind && !ended[e.Value]:
			e.Kind, e.Text = kind, noResponse
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b event) int { return cmp.Compare(a.Value, b.Value) })
	return all
}

// from returns the events from the first one at or after a time.
func (h history) from(at time.Duration) history {
	return h[len(h.until(func(e event) bool { return e.At >= at })):]
}

// servedFor returns when the requests of more than a span began to succeed without exception.
func servedFor(span time.Duration, requests history, succeeded func(event) bool) (time.Duration, error) {
	first, last, problem := forever, time.Duration(0), noResponse
	for _, e := range requests {
		switch {
		case !succeeded(e):
			first = forever
			if e.Text != noResponse {
				problem = e.Text
			}
		case first == forever || e.began()-last > time.Second:
			first = e.began()
		case e.began()-first > span:
			return first, nil
		}
		last = e.began()
	}
	return 0, errors.New(problem)
}

const (
	shareWindow = 5 * time.Second
	maxFailed   = 5 // percent of a window's requests
)

// degraded returns the first stretch of requests that outlasts the limit, and in each of whose windows too many failed.
func (h history) degraded(limit time.Duration, requests history, succeeded func(event) bool) (stretch history) {
	for len(requests) > 0 {
		window := requests.until(func(e event) bool { return e.began() >= requests[0].began()+shareWindow })
		requests = requests[len(window):]
		if len(requests) == 0 || failedShare(window, succeeded) <= maxFailed { // the last one has requests in flight
			stretch = nil
			continue
		}
		stretch = append(stretch, window...)
		failed := slices.DeleteFunc(slices.Clone(stretch), succeeded)
		if failed[len(failed)-1].began() > h.from(failed[0].began()).deadline(limit) {
			return stretch
		}
	}
	return nil
}

// failedShare is in percent.
func failedShare(requests history, succeeded func(event) bool) float64 {
	return percent(len(slices.DeleteFunc(slices.Clone(requests), succeeded)), len(requests))
}
