// This program replaces cluster-service and cluster-ctl where only their packaging is tested.
package main

import "os"

func main() {
	text := "# completion\n"
	if os.Args[1] == "man" {
		text = ".TH stand-in 1\n.SH NAME\nstand-in \\- print a manual page\n"
	}
	os.Stdout.WriteString(text)
}
