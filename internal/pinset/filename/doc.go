// Package filename stores the name of an uploaded file in the metadata of a pin that has no other
// description. It is not the pin's name, which commands look up and which must stay unambiguous.
package filename
