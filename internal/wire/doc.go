// Package wire implements the Kafka protocol's transport on top of kmsg. The server handles framing, API versions and
// memory admission for one listener, writes asynchronous responses in request order, and sends Fetch responses directly
// from files. The client pipelines requests.
package wire
