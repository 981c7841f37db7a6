package main

import (
	"regexp"
	"strings"
)

// ownRaces match the errors, with their stack traces, that Kafka logs regardless of the files that it was given.
var ownRaces = []*regexp.Regexp{
	// Its controller registers before it is active, and retries.
	regexp.MustCompile(`(?m)^.*apiKey=CONTROLLER_REGISTRATION.*\n.*NotControllerException.*\n(\t.*\n|Caused by: .*NotControllerException.*\n)*`),
	// A frequent retention check races with its cleaner at startup.
	regexp.MustCompile(`(?m)^.*scheduled task 'kafka-log-retention'\n.*cannot be resumed since it is not paused.*\n(\t.*\n)*`),
	// Its cleaner renames an open index before the flush that follows a roll.
	regexp.MustCompile(`(?m)^.* WARN .*Failed to flush file .*index\n.*NoSuchFileException.*\n(\t.*\n)*`),
}

// crashRecovery matches what Kafka logs after our node was killed. A small active segment has no index file yet, and Kafka's
// coordinators stop loading when it registers again.
var crashRecovery = regexp.MustCompile(`Could not find offset index file|Stopped loading records from \S+ because the partition is not online`)

var complaint = regexp.MustCompile(` ERROR | FATAL |orrupt|ebuilding|Could not find|unknown file|Exception`)

// complaints returns the lines of Kafka's log about files that it could not use unchanged.
func complaints(log string, crashed bool) (found []string) {
	for _, race := range ownRaces {
		log = race.ReplaceAllString(log, "")
	}
	for line := range strings.Lines(log) {
		if expected := crashed && crashRecovery.MatchString(line); !expected && complaint.MatchString(line) {
			found = append(found, strings.TrimSpace(line))
		}
	}
	return found
}
