// Package param maps the fields of a request type to the path and query parameters of a REST route. One
// declaration of a parameter gives its parsing, its encoding and its entry in the references.
package param
