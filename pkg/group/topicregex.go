package group

import (
	"encoding/binary"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// MaxRegexBytes limits an expression, also after its repetitions are expanded.
const MaxRegexBytes = 8192

// The parser expands a Unicode class, and visits every code point of a case-insensitive range. These weights limit how many of
// them an expression can have. Topic names are ASCII.
const (
	unicodeClassBytes = 128
	nonASCIIBytes     = 1024
)

// The steps that are counted for work other than following an instruction.
const (
	compileSteps = 10_000
	byteSteps    = 100 // for parsing and compiling one byte of MaxBytes
	stateSteps   = 100
)

var errTooLarge = fmt.Errorf("it exceeds %d bytes, counting repetitions and Unicode; shorten it or subscribe by name", MaxRegexBytes)

// ValidateRegex returns the error that Compile would return.
func ValidateRegex(expression string) error {
	_, _, err := parse(expression)
	return err
}

func parse(expression string) (parsed *syntax.Regexp, size int, err error) {
	size = len(expression) + nonASCIIBytes*strings.Count(expression, `\x{`) +
		unicodeClassBytes*(strings.Count(expression, `\p`)+strings.Count(expression, `\P`))
	for _, r := range expression {
		if r >= utf8.RuneSelf {
			size += nonASCIIBytes
		}
	}
	if size > MaxRegexBytes {
		return nil, 0, errTooLarge
	}
	if parsed, err = syntax.Parse(expression, syntax.Perl); err != nil {
		return nil, 0, err
	}
	if size = max(size, expandedSize(parsed)); size > MaxRegexBytes {
		return nil, 0, errTooLarge
	}
	return parsed, size, nil
}

// expandedSize is at least half the number of instructions that an expression compiles to.
func expandedSize(re *syntax.Regexp) int {
	size := 0
	for _, sub := range re.Sub {
		size += expandedSize(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpConcat:
		return size
	case syntax.OpRepeat:
		return size * max(re.Min, re.Max, 1) // the parser limits the product of nested repetitions to 1,000
	default:
		return size + 1
	}
}

// RegexMatcher is a compiled expression. Its memory grows with its steps, so discard it after a batch of names. It is not safe for
// concurrent use.
type RegexMatcher struct {
	program *syntax.Prog
	start   *state
	states  map[stateKey]*state
	// visited holds the latest round in which each instruction was followed.
	visited []int
	round   int
	steps   int
}

type stateKey struct {
	// threads are the sorted instructions at which matching continues, 4 bytes each.
	threads string
	// previous represents the previous character for assertions such as \b: endOfText, or a character of the same kind.
	previous rune
}

type state struct {
	stateKey
	next map[rune]*state
}

// endOfText is the character before and after a name. The state that follows the end has a thread only if the name matches.
const endOfText = -1

// CompileRegex returns a matcher for an expression in RE2 syntax.
func CompileRegex(expression string) (*RegexMatcher, error) {
	parsed, size, err := parse(expression)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return nil, err
	}
	m := &RegexMatcher{program: program, states: map[stateKey]*state{}, visited: make([]int, len(program.Inst)), steps: compileSteps + byteSteps*size}
	m.start = m.stateOf([]uint32{uint32(program.Start)}, endOfText)
	return m, nil
}

// Steps returns the work done so far, including compilation. A step takes a few nanoseconds.
func (m *RegexMatcher) Steps() int { return m.steps }

// Match reports whether the expression matches the whole name.
func (m *RegexMatcher) Match(name string) bool {
	s := m.start
	for _, r := range name {
		if s = m.follow(s, r); s.threads == "" {
			return false
		}
	}
	return m.follow(s, endOfText).threads != ""
}

func (m *RegexMatcher) follow(s *state, r rune) *state {
	m.steps++
	next := s.next[r]
	if next == nil {
		next = m.stateOf(m.advance(s, r), r)
		s.next[r] = next
	}
	return next
}

// advance returns the threads that continue after a character.
func (m *RegexMatcher) advance(s *state, r rune) (threads []uint32) {
	var stack []uint32
	for b := []byte(s.threads); len(b) > 0; b = b[4:] {
		stack = append(stack, binary.BigEndian.Uint32(b))
	}
	context := syntax.EmptyOpContext(s.previous, r)
	for m.round++; len(stack) > 0; m.steps++ {
		pc := stack[len(stack)-1]
		if stack = stack[:len(stack)-1]; m.visited[pc] == m.round {
			continue
		}
		m.visited[pc] = m.round
		switch inst := &m.program.Inst[pc]; inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			stack = append(stack, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			stack = append(stack, inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^context == 0 {
				stack = append(stack, inst.Out)
			}
		case syntax.InstMatch:
			if r == endOfText {
				threads = append(threads, pc)
			}
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if r != endOfText && inst.MatchRune(r) {
				threads = append(threads, inst.Out)
			}
		case syntax.InstFail:
		}
	}
	return threads
}

func (m *RegexMatcher) stateOf(threads []uint32, previous rune) *state {
	m.steps += stateSteps + 4*len(threads) // sorting dominates
	slices.Sort(threads)
	encoded := make([]byte, 0, 4*len(threads))
	for _, pc := range slices.Compact(threads) {
		encoded = binary.BigEndian.AppendUint32(encoded, pc)
	}
	if syntax.IsWordChar(previous) {
		previous = 'a'
	} else if previous != endOfText && previous != '\n' {
		previous = '-'
	}
	key := stateKey{string(encoded), previous}
	if m.states[key] == nil {
		m.states[key] = &state{stateKey: key, next: map[rune]*state{}}
	}
	return m.states[key]
}
