// Package activity counts what clients do on a broker, within a fixed amount of memory, and defines the queries that
// report it. Nothing in it is safe for concurrent use.
//
// A Ledger adds each completed Request to several tables, one for each Dimension. It keeps 2 views of them:
//
//   - Recent load, for kubectl highwater top. The tables are replaced every Window, and a report covers the previous
//     and the current one, so it needs no earlier sample and reflects a change fully within 2 windows.
//   - Totals by topic and by principal, for the metrics. They never decrease.
//
// Clients choose their ids, so every table has a limit. A full table keeps its heaviest entries and adds the others to
// the entry with the zero Key. The sum of a table is therefore always exact, and so is each dimension regardless of the
// others: 100,000 client ids that write to one topic leave that topic's numbers exact.
package activity
