// Package transition decides every change of a pin's form: whole copies, replicated shards or stripes. Next is
// pure, and its callers gather the facts and choose the holders. See docs/internals/decisions/sharding.md.
package transition
