// Package tick is for Parlor's own use: it lets all periodic work of a process happen at the same
// moments. Waking an idle process costs far more than most of this work.
package tick

import "time"

// Next returns a channel that yields at the next moment that is a multiple of the interval. Intervals
// should therefore be multiples of each other. Nodes whose clocks agree tick together too, so that
// their heartbeats reach each other while all of them are awake.
func Next(interval time.Duration) <-chan time.Time {
	return time.After(untilNext(time.Now(), interval))
}

// untilNext returns the time from t to the next multiple of the interval.
func untilNext(t time.Time, interval time.Duration) time.Duration {
	return t.Truncate(interval).Add(interval).Sub(t)
}
