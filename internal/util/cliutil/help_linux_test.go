package cliutil

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestHelpWidthOfTerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0) // allocates a new pseudo-terminal
	if err != nil {
		t.Skip("no pseudo-terminal:", err)
	}
	defer terminal.Close()
	if err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 117}); err != nil {
		t.Fatal(err)
	}
	for columns, want := range map[string]int{"": 117, "60": 60} {
		t.Setenv("COLUMNS", columns)
		if got := helpWidth(terminal); got != want {
			t.Errorf("COLUMNS=%q: width %d, want %d", columns, got, want)
		}
	}
}
