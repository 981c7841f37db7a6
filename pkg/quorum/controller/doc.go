// Package controller implements the active KRaft controller: broker registration and fencing, ISR changes, leader
// election, reassignment, topics, configs and features. It does no I/O. Given the time and a request, it returns
// metadata records and the response to send once they are committed.
//
// Decisions use the appended image, which is the committed image plus this leader's uncommitted records. Two
// conflicting requests in flight therefore cannot both succeed. The appended image is discarded when leadership or an
// append is lost.
//
// Sessions count the controller's running time. After a stall of more than 500 ms, as under CPU throttling, it extends
// each session by the length of the stall, and still fences a dead broker within 3.5 s of running time. A partition
// leader skips the ISR check after a stall, but never 2 in a row.
package controller
