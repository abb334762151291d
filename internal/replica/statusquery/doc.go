// Package statusquery has the two questions that the cluster's own code asks about the status of pins.
//
// Holdings is what each holder of a pin stores of its own part, which may be only the root. It decides whether a
// holder may be replaced or release its part. Durability is what users are told: how many complete copies of the
// content there are, counting its shards. The two are equal for a pin in whole copies, and for a shard.
package statusquery
