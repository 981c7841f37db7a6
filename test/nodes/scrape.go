package nodes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// This file reads individual values from a node's Prometheus endpoint for tests.

// ErrMetricAbsent is the error of a metric that is not there: a name that nobody serves, or labels that nothing was counted
// for yet.
var ErrMetricAbsent = errors.New("there is no such metric")

// timeout bounds one request.
const timeout = 5 * time.Second

// Scrape asks the HTTP listener at host:port for all metrics, in Prometheus' text format.
func Scrape(ctx context.Context, address string) (string, error) {
	return ScrapeWith(ctx, http.DefaultClient, "http://"+address)
}

// ScrapeWith is Text with a client that can present a certificate. origin is the URL without a path.
func ScrapeWith(ctx context.Context, client *http.Client, origin string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, origin+"/metrics", http.NoBody)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", fmt.Errorf("read the metrics of %s: %w", origin, err)
	}
	return string(body), nil
}

// Metric asks the HTTP listener at host:port for the value of one metric. The name is as in Prometheus' text format: with
// its labels in braces when it has some.
func Metric(ctx context.Context, address, name string) (float64, error) {
	text, err := Scrape(ctx, address)
	if err != nil {
		return 0, err
	}
	return FindMetric(text, name)
}

// FindMetric returns the value of one metric in the result of Text.
func FindMetric(text, name string) (float64, error) {
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), name+" "); ok {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("%s: %w", name, ErrMetricAbsent)
}
