package operation

import "io"

// File is the response of an operation that the receiving peer answers with a download instead of JSON.
type File struct {
	Name string
	// Write produces the content. An error before its first byte becomes the response; a later one aborts it.
	Write func(io.Writer) error
}
