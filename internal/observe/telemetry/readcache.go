package telemetry

// ReadCache describes the memory cache of the gateway, downloads and the proxy's reads.
type ReadCache struct {
	Bytes, Capacity        uint64
	BlockHits, BlockMisses uint64
	PathHits, PathMisses   uint64
}

var readCache part[ReadCache] = func(s Snapshot) *ReadCache { return s.ReadCache }

var readCacheDefs = []metricDef{
	{"holdfast_read_cache_bytes", gauge, "Size of the entries in the read cache.", nil,
		readCache.value(func(c *ReadCache) float64 { return float64(c.Bytes) })},
	{"holdfast_read_cache_capacity_bytes", gauge, "Size at which the read cache evicts entries: two thirds of its memory (ipfs.read_cache).", nil,
		readCache.value(func(c *ReadCache) float64 { return float64(c.Capacity) })},
	{"holdfast_read_cache_hits_total", counter, "Lookups that the read cache answered, by kind: block (of another peer) or path.", []string{"kind"},
		readCache.each(func(c *ReadCache, emit emit) {
			emit(float64(c.BlockHits), "block")
			emit(float64(c.PathHits), "path")
		})},
	{"holdfast_read_cache_misses_total", counter, "Lookups that the read cache did not answer, by kind. A large read looks up only its first blocks.", []string{"kind"},
		readCache.each(func(c *ReadCache, emit emit) {
			emit(float64(c.BlockMisses), "block")
			emit(float64(c.PathMisses), "path")
		})},
}
