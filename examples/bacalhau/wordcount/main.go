package main

import (
	"bytes"
	"os"
	"strconv"
)

func main() {
	if err := count("/inputs", "/outputs/counts.txt"); err != nil {
		os.Stderr.WriteString(err.Error() + "\n")
		os.Exit(1)
	}
}

// count writes one line for each file in dir: its number of words and its name.
func count(dir, output string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var counts []byte
	for _, entry := range entries {
		text, err := os.ReadFile(dir + "/" + entry.Name())
		if err != nil {
			return err
		}
		counts = append(counts, strconv.Itoa(len(bytes.Fields(text)))+" "+entry.Name()+"\n"...)
	}
	return os.WriteFile(output, counts, 0o644)
}
