package helm

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const (
	scrapeInterval = 2 * time.Second
	rateInterval   = 10 * scrapeInterval
)

// prometheus is a running Prometheus server.
type prometheus struct {
	url     string
	started time.Time
}

func requirePrometheus() string {
	path, err := exec.LookPath("prometheus")
	if err != nil {
		fw.NotRun("prometheus is not on the PATH; Debian and conda-forge have it in the package prometheus")
	}
	return path
}

// startPrometheus runs Prometheus until cleanup, with its files in dir and its log in logs/ below it.
func startPrometheus(ctx context.Context, dir string, scrapeConfigs []any, rules ...prometheusRule) *prometheus {
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		Expect(os.WriteFile(path, content, 0o644)).To(Succeed())
		return path
	}
	var ruleFiles []string
	for i, rule := range rules {
		ruleFiles = append(ruleFiles, write(fmt.Sprintf("rules-%d.json", i), []byte(accelerate(string(rule.Spec.Raw)))))
	}
	config := write("prometheus.json", fw.Must(json.Marshal(map[string]any{
		"global":         map[string]string{"scrape_interval": scrapeInterval.String(), "evaluation_interval": scrapeInterval.String()},
		"rule_files":     ruleFiles,
		"scrape_configs": scrapeConfigs,
	})))
	log := fw.Must(os.Create(filepath.Join(dir, "logs", "prometheus.log")))
	defer log.Close()
	address := testaddr.Free(GinkgoTB())
	process := fw.Must(procs.Start(procs.Spec{
		Path: requirePrometheus(), Dir: dir, Stdout: log, Stderr: log,
		Args: []string{"--config.file=" + config, "--storage.tsdb.path=" + filepath.Join(dir, "tsdb"), "--web.listen-address=" + address},
	}))
	DeferCleanup(process.Stop, 10*time.Second)

	p := &prometheus{url: "http://" + address, started: time.Now()}
	Eventually(ctx, func() error { return p.get(ctx, "rules", nil, nil) }).Should(Succeed(), "see %s", log.Name())
	return p
}

var (
	waitingTime = regexp.MustCompile(`("for": ?")(\w+)`)
	offset      = regexp.MustCompile(`(offset )(\w+)`)
)

// accelerate shortens the waiting times of rules 60 times. It shortens their offsets only 20 times, so that they still span
// several measurements of consumer lag. test/monitoring/alerts.yaml tests rules at their real speed.
func accelerate(rules string) string {
	for pattern, factor := range map[*regexp.Regexp]time.Duration{waitingTime: 60, offset: 20} {
		rules = pattern.ReplaceAllStringFunc(rules, func(match string) string {
			parts := pattern.FindStringSubmatch(match)
			duration, err := time.ParseDuration(parts[2])
			if err != nil {
				return match // the word offset in an annotation
			}
			return parts[1] + (duration / factor).String()
		})
	}
	return rules
}

// get calls the HTTP API and decodes the response's data.
func (p *prometheus) get(ctx context.Context, path string, parameters url.Values, data any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+"/api/v1/"+path+"?"+parameters.Encode(), http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil || response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %v: %s %s", path, parameters, response.Status, body.Error)
	}
	return nil
}

// series is one result of a query. It has at least 1 value, and none is NaN.
type series struct {
	labels map[string]string
	values []float64
}

// query evaluates an expression now.
func (p *prometheus) query(ctx context.Context, expr string) []series {
	GinkgoHelper()
	return p.evaluate(ctx, "query", url.Values{"query": {expr}})
}

// history evaluates an expression at each scrape interval since the start.
func (p *prometheus) history(ctx context.Context, expr string) []series {
	GinkgoHelper()
	return p.evaluate(ctx, "query_range", url.Values{
		"query": {expr}, "step": {scrapeInterval.String()},
		"start": {p.started.Format(time.RFC3339)}, "end": {time.Now().Format(time.RFC3339)},
	})
}

func (p *prometheus) evaluate(ctx context.Context, path string, parameters url.Values) (all []series) {
	GinkgoHelper()
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  []any // a time and a string
			Values [][]any
		}
	}
	Expect(p.get(ctx, path, parameters, &data)).To(Succeed())
	for _, result := range data.Result {
		s := series{labels: result.Metric}
		if result.Value != nil {
			result.Values = append(result.Values, result.Value)
		}
		for _, sample := range result.Values {
			if value := fw.Must(strconv.ParseFloat(sample[1].(string), 64)); !math.IsNaN(value) {
				s.values = append(s.values, value)
			}
		}
		if len(s.values) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// labelValues is Grafana's label_values(selector, label).
func (p *prometheus) labelValues(ctx context.Context, selector, label string) (values []string) {
	GinkgoHelper()
	Expect(p.get(ctx, "label/"+label+"/values", url.Values{"match[]": {selector}}, &values)).To(Succeed())
	return values
}

type alert struct {
	State               string
	Labels, Annotations map[string]string
}

// firing returns the alerts that are firing.
func (p *prometheus) firing(ctx context.Context) (firing []alert) {
	GinkgoHelper()
	var data struct{ Alerts []alert }
	Expect(p.get(ctx, "alerts", nil, &data)).To(Succeed())
	for _, a := range data.Alerts {
		if a.State == "firing" {
			firing = append(firing, a)
		}
	}
	return firing
}
