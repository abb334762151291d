// Package uploadform inspects a multipart body while another parser reads it. The parser of uploads does not
// reveal the names of form fields, and reads each symbolic link into memory in full.
package uploadform
