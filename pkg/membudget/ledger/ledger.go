// Package ledger records what each principal holds of a memory pool. Requests, groups, transactions, fetch sessions and
// group configs each keep one Ledger. The package is pure, so the cores can use it.
package ledger

// Usage is what a principal holds. The zero value is nothing.
type Usage[U any] interface {
	comparable
	Plus(U) U
}

// Bytes is the Usage of a pool that counts only bytes.
type Bytes int64

// Plus returns the sum.
func (b Bytes) Plus(other Bytes) Bytes { return b + other }

// Ledger owns the usage of each principal. A principal that holds nothing has no entry, so idle principals cost no
// memory. The zero value is empty. Its owner guards it, and must eventually subtract everything that it adds.
type Ledger[P comparable, U Usage[U]] struct {
	held map[P]U
}

// Of returns a principal's usage.
func (l *Ledger[P, U]) Of(principal P) U { return l.held[principal] }

// Len returns the number of principals that hold something.
func (l *Ledger[P, U]) Len() int { return len(l.held) }

// Add applies a change, which can be negative, and returns the principal's new usage.
func (l *Ledger[P, U]) Add(principal P, change U) U {
	var nothing U
	usage := l.held[principal].Plus(change)
	switch {
	case usage == nothing:
		delete(l.held, principal)
	case l.held == nil:
		l.held = map[P]U{principal: usage}
	default:
		l.held[principal] = usage
	}
	return usage
}

// Share is how many times the free memory a principal may hold. Alone, a principal with share n can fill n/(n+1) of a
// pool. It therefore always leaves room for others, and the limit needs no knowledge of them.
type Share int64

// Needs returns the memory that must be free for a principal to grow.
func (s Share) Needs(held, growth int64) int64 { return growth + (held+growth)/int64(s) }
