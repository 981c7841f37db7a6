package monitoring

import (
	"encoding/json"
	"image"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func eachDashboard(t *testing.T, check func(*testing.T, Dashboard)) {
	for _, name := range glob(t, "config/grafana/*.json") {
		t.Run(path.Base(name), func(t *testing.T) {
			var d Dashboard
			if err := json.Unmarshal(read(t, name), &d); err != nil {
				t.Fatal(err)
			}
			if d.UID+".json" != path.Base(name) || len(d.Visualizations()) == 0 {
				t.Fatalf("the uid is %q and there are %d panels; want the file's name and at least 1", d.UID, len(d.Visualizations()))
			}
			check(t, d)
		})
	}
}

func TestDashboardsUseMetricsThatNodesServe(t *testing.T) {
	metrics := served(t)
	eachDashboard(t, func(t *testing.T, d Dashboard) {
		for _, panel := range d.Visualizations() {
			for _, target := range panel.Targets {
				for _, problem := range checkExpression(metrics, target.Expr) {
					t.Errorf("%s: %s", panel.Title, problem)
				}
			}
		}
		for _, variable := range d.Templating.List {
			if selector, label := variable.LabelValues(); variable.Type == "query" {
				for _, problem := range checkExpression(metrics, "count by ("+label+") ("+selector+")") {
					t.Errorf("$%s: %s", variable.Name, problem)
				}
			}
		}
	})
}

func TestPanelsShowOnlyTheSelectedReplicaSet(t *testing.T) {
	reference := regexp.MustCompile(`\$(\w+)`)
	eachDashboard(t, func(t *testing.T, d Dashboard) {
		defined := []string{"__rate_interval"}
		for _, variable := range d.Templating.List {
			defined = append(defined, variable.Name)
		}
		for _, panel := range d.Visualizations() {
			if panel.Datasource.UID != "${datasource}" {
				t.Errorf("%s ignores the selected data source", panel.Title)
			}
			for _, target := range panel.Targets {
				for _, use := range selector.FindAllStringSubmatch(target.Expr, -1) {
					if !strings.HasPrefix(use[2], `namespace="$namespace",replicaset="$replicaset"`) {
						t.Errorf("%s: %s is not restricted to the ReplicaSet", panel.Title, use[1])
					}
				}
				for _, use := range reference.FindAllStringSubmatch(target.Expr, -1) {
					if !slices.Contains(defined, use[1]) {
						t.Errorf("%s: %s is not defined", panel.Title, use[0])
					}
				}
			}
		}
	})
}

func TestPanelsAreLabelledAndDoNotOverlap(t *testing.T) {
	eachDashboard(t, func(t *testing.T, d Dashboard) {
		for _, p := range d.Visualizations() {
			if p.Title == "" || p.Description == "" || p.FieldConfig.Defaults.Unit == "" || len(p.Targets) == 0 {
				t.Errorf("panel %d (%s) needs a title, a description, a unit and a query", p.ID, p.Title)
			}
		}
		area := func(p Panel) image.Rectangle {
			return image.Rect(0, 0, p.GridPos.W, p.GridPos.H).Add(image.Pt(p.GridPos.X, p.GridPos.Y))
		}
		for i, p := range d.Panels {
			if area(p).Empty() || area(p).Max.X > 24 {
				t.Errorf("%s is at %v, outside the 24 columns", p.Title, area(p))
			}
			for _, other := range d.Panels[:i] {
				if p.ID == other.ID || area(p).Overlaps(area(other)) {
					t.Errorf("%s and %s have the same id or overlap", p.Title, other.Title)
				}
			}
		}
	})
}
