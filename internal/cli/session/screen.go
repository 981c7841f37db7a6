package session

import (
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"
)

// ClearScreen moves the cursor to the top left corner and erases from there.
const ClearScreen = "\x1b[H\x1b[J"

// Screen is a terminal that --watch redraws.
type Screen struct {
	Out io.Writer
	// Height returns the number of rows, or 0 if it is unknown.
	Height func() int
}

// ScreenOf returns false unless w is a terminal that can be redrawn.
func ScreenOf(w io.Writer) (Screen, bool) {
	file, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) || os.Getenv("TERM") == "dumb" {
		return Screen{}, false
	}
	return Screen{Out: w, Height: func() int {
		_, rows, _ := term.GetSize(int(file.Fd()))
		return rows
	}}, true
}

// Draw replaces the screen's content with as much of the text as fits, because scrolling would hide its start.
func (s Screen) Draw(text string) error {
	lines := slices.Collect(strings.Lines(text))
	if rows := s.Height(); rows > 2 && len(lines) >= rows {
		lines = append(lines[:rows-2], "... (the terminal is too small for the rest)\n")
	}
	_, err := io.WriteString(s.Out, ClearScreen+strings.Join(lines, ""))
	return err
}
