// Package dag decodes the links of IPLD blocks and traverses DAGs in bounded memory. Fetching,
// scrubbing, GC and CAR import share it.
package dag
