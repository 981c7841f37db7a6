// Package cloud opens a bucket of S3, GCS or Azure as an objstore.Store. The file of each provider makes single requests;
// retries, ranges, paging, the rotation of credentials and the text of errors are common to all.
package cloud
