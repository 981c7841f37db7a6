package monitoring

import (
	"regexp"
	"slices"
)

// This file reads the parts of a Grafana dashboard that tests check: its panels, variables and queries.

// Dashboard is a dashboard's JSON model.
type Dashboard struct {
	UID        string  `json:"uid"`
	Title      string  `json:"title"`
	Panels     []Panel `json:"panels"`
	Templating struct {
		List []Variable `json:"list"`
	} `json:"templating"`
}

// Variable is a template variable.
type Variable struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Query    string `json:"query"`
	AllValue string `json:"allValue"`
}

var labelValues = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)

// LabelValues splits a query of the form label_values(selector, label). It returns empty strings for any other query.
func (v Variable) LabelValues() (selector, label string) {
	if match := labelValues.FindStringSubmatch(v.Query); match != nil {
		return match[1], match[2]
	}
	return "", ""
}

// Panel is a visualization, or the heading of a row.
type Panel struct {
	ID          int    `json:"id"`
	Type        string `json:"type"`
	Title       string `json:"title"`
	Description string `json:"description"`
	GridPos     struct {
		X, Y, W, H int
	} `json:"gridPos"`
	Datasource struct {
		UID string `json:"uid"`
	} `json:"datasource"`
	FieldConfig struct {
		Defaults struct {
			Unit string `json:"unit"`
		} `json:"defaults"`
	} `json:"fieldConfig"`
	Targets []Target `json:"targets"`
	// Panels are hidden in a collapsed row.
	Panels []Panel `json:"panels"`
}

// Target is one query of a panel.
type Target struct {
	Expr         string `json:"expr"`
	LegendFormat string `json:"legendFormat"`
	Instant      bool   `json:"instant"`
}

// Visualizations returns the panels that are not rows, including those in collapsed rows.
func (d Dashboard) Visualizations() []Panel {
	all := slices.Clone(d.Panels)
	for _, p := range d.Panels {
		all = append(all, p.Panels...)
	}
	return slices.DeleteFunc(all, func(p Panel) bool { return p.Type == "row" })
}

var legendLabel = regexp.MustCompile(`\{\{(\w+)\}\}`)

// Legend returns the name under which Grafana shows a series, and whether the series has every label that the name uses.
func (t Target) Legend(labels map[string]string) (name string, complete bool) {
	complete = true
	name = legendLabel.ReplaceAllStringFunc(t.LegendFormat, func(reference string) string {
		value := labels[legendLabel.FindStringSubmatch(reference)[1]]
		complete = complete && value != ""
		return value
	})
	return name, complete
}
