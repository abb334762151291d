// Package layout decodes the form of a pin, and answers what follows from it: what each holder stores, how many
// losses the pin survives, what can be rebuilt, and whether a holder may release its part. Code that moves,
// counts or deletes copies asks it, and does not read the fields of the form.
package layout
