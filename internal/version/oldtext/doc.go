// Package oldtext recovers the fields that older releases sent or stored only as text. It is the one place
// that interprets our own messages, and it does so only if the field is missing. An older leader also drops
// the fields of the reports that it relays.
package oldtext
