package serve

import "testing"

func TestHeapGrowth(t *testing.T) {
	const size = 100 << 20
	for _, tc := range []struct {
		name string
		live int64
		want int // percent
	}{
		{"nothing in use", 0, 400},
		{"far below the size", 1 << 20, 400},
		{"up to the size", 25 << 20, 300},
		{"half of the size", 50 << 20, 100},
		{"above the size", 1 << 40, 100},
	} {
		if got := growth(tc.live, size); got != tc.want {
			t.Errorf("%s: the heap may grow by %d %%, want %d %%", tc.name, got, tc.want)
		}
	}
}

func TestHeapLimit(t *testing.T) {
	for total, want := range map[uint64]uint64{0: 0, 128: 64, 256: 176, 1000: 800} {
		if got := heapLimit(total<<20) >> 20; got != want {
			t.Errorf("of %d MiB the heap gets %d, want %d", total, got, want)
		}
	}
}
