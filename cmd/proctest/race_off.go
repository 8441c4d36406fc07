//go:build !race

package proctest

// Race says whether the tests have the race detector. Then Build uses it too.
const Race = false
