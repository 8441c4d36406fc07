package pebblestore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
)

type storeMetrics struct {
	set *metricset.Set

	damaged          prometheus.Counter
	backgroundErrors prometheus.Counter
	stalls           prometheus.Counter
	sweeps, swept    prometheus.Counter
	loads            prometheus.Histogram
}

func newStoreMetrics(s *Store) *storeMetrics {
	set := metricset.New("store")
	set.Add(newDiskCollector(s))
	return &storeMetrics{
		set:              set,
		damaged:          set.Counter("damaged_total", "Times that damaged data was found on disk."),
		backgroundErrors: set.Counter("background_errors_total", "Errors while tables were written or merged in the background."),
		stalls:           set.Counter("write_stalls_total", "Times that writes had to wait until tables were written or merged."),
		sweeps:           set.Counter("sweeps_total", "Times that all deleted data was removed from the files."),
		swept:            set.Counter("swept_bytes_total", "Bytes of tables that were rewritten during sweeps."),
		loads: set.Histogram("load_seconds", "Time it took to load a room.",
			prometheus.ExponentialBuckets(0.00001, 4, 9)), // 10 µs to 0.66 s
	}
}

// diskCollector collects Pebble's own metrics. It reads them once for each scrape.
type diskCollector struct {
	store                          *Store
	diskBytes, tables, depth, debt *prometheus.Desc
	size, free                     *prometheus.Desc
	damaged, trouble, owed         *prometheus.Desc
}

func newDiskCollector(s *Store) *diskCollector {
	desc := func(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }
	return &diskCollector{
		store:     s,
		diskBytes: desc("parlor_store_disk_bytes", "Disk space in use, including files that are about to be deleted."),
		tables:    desc("parlor_store_tables", "Table files."),
		depth:     desc("parlor_store_read_amplification", "Tables that a read of one key may have to search."),
		debt:      desc("parlor_store_compaction_debt_bytes", "Bytes that wait to be merged (compacted)."),
		size:      desc("parlor_store_disk_size_bytes", "Size of the file system with the data directory."),
		damaged:   desc("parlor_store_damaged_tables", "Table files that are known to be damaged."),
		trouble:   desc("parlor_store_blocked_seconds", "How long the store has been unable to write; 0 if it can."),
		owed:      desc("parlor_store_sweep_owed", "1 while deleted data may still be in the files."),
		free:      desc("parlor_store_disk_free_bytes", "Free space in the file system with the data directory."),
	}
}

// Describe implements prometheus.Collector.
func (c *diskCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.diskBytes
	ch <- c.tables
	ch <- c.depth
	ch <- c.debt
	ch <- c.size
	ch <- c.free
	ch <- c.damaged
	ch <- c.trouble
	ch <- c.owed
}

// Collect implements prometheus.Collector. A closed store has no metrics.
func (c *diskCollector) Collect(ch chan<- prometheus.Metric) {
	if c.store.gate.enter() != nil {
		return
	}
	defer c.store.gate.leave()
	if c.store.failure() != nil {
		return
	}
	m := c.store.db.Metrics()
	total := m.Total()
	gauge := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	gauge(c.diskBytes, float64(m.DiskSpaceUsage()))
	gauge(c.tables, float64(total.TablesCount))
	gauge(c.depth, float64(m.ReadAmp()))
	gauge(c.debt, float64(m.Compact.EstimatedDebt))
	gauge(c.damaged, float64(len(c.store.disk.damagedTables())))
	t := c.store.Trouble()
	gauge(c.trouble, t.For.Seconds())
	if t.For > 0 && t.Err == nil && !t.Backlog {
		return // the disk hangs, and the calls below would hang too
	}
	owed := 0.0
	if c.store.sweepOwed() {
		owed = 1
	}
	gauge(c.owed, owed)
	if free, total, err := c.store.Space(); err == nil {
		gauge(c.size, float64(total))
		gauge(c.free, float64(free))
	}
}
