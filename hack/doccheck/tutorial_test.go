package main

import (
	"encoding/xml"
	"slices"
	"testing"
)

func TestShownOutputMustAppearInOrder(t *testing.T) {
	const output = "NAME     ISR     AGE\norders   [0,2]   1m2.5s\n"
	for shown, matches := range map[string]bool{
		"NAME ISR AGE\n\norders [0,2] 9s": true,
		"orders ... 9s":                   true,
		"orders [0,1] 9s":                 false,
		"orders [0,2]":                    false,
		"orders ...\nNAME ...":            false,
		"orders ...\norders ...":          false,
	} {
		if err := compareOutput(shown, output); (err == nil) != matches {
			t.Errorf("%q: got %v, want a match: %t", shown, err, matches)
		}
	}
}

func TestOnlyNumberedSectionsHaveSteps(t *testing.T) {
	source := "# Top\n```sh\nup\n```\n## 1. Do\n```sh\na\n```\n```sh\nb\n```\n```text\nB\n```\n## End\n```sh\ndown\n```\n"
	want := []step{{"1-do", "a\n", ""}, {"1-do", "b\n", "B\n"}}
	if got := tutorialSteps(parsePage(tutorialPage, []byte(source))); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPictureKeepsTheOutput(t *testing.T) {
	var picture struct {
		Lines []string `xml:"g>text"`
	}
	if err := xml.Unmarshal([]byte(terminalPicture("status", "<none>  & 5%\n")), &picture); err != nil {
		t.Fatal(err)
	}
	if want := []string{"$ status", "<none>  & 5%"}; !slices.Equal(picture.Lines, want) {
		t.Errorf("got %q, want %q", picture.Lines, want)
	}
}
