package report

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// The chart's layout in pixels, and the range of its logarithmic axis. A ratio outside the range is drawn at the edge.
const (
	chartWidth, rowHeight, headHeight = 860, 20, 56
	plotLeft, plotRight               = 330.0, 790.0
	lowestRatio, highestRatio         = 0.005, 10.0
)

const (
	colorText, colorGrid = "#1f2328", "#d8dee4"
	colorRatio, colorBad = "#0969da", "#cf222e"
)

// Chart returns an SVG image of each row's ratio to Kafka, with its range.
func (r Results) Chart() string {
	var lower, higher []comparison
	for _, c := range r.comparisons() {
		switch {
		case c.ratios[Kafka].Rounds == 0:
		case c.metric.higherIsBetter:
			higher = append(higher, c)
		default:
			lower = append(lower, c)
		}
	}
	c := &canvas{}
	c.text(12, 22, `font-weight="bold" font-size="15"`, "Highwater as a ratio to Apache Kafka, with TLS, SCRAM and ACLs unless marked as plaintext")
	c.text(12, 40, "", "Dot: median of the rounds. Line: minimum to maximum. Red: a failed check.")
	c.y = headHeight
	c.panel("Lower is better", lower)
	c.panel("Higher is better", higher)
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="%[3]s">
<rect width="100%%" height="100%%" fill="white"/>
%[4]s</svg>
`, chartWidth, c.y, colorText, c.body.String())
}

type canvas struct {
	body strings.Builder
	y    int // the top of the free space
}

func (c *canvas) panel(heading string, rows []comparison) {
	if len(rows) == 0 {
		return
	}
	c.y += rowHeight
	c.text(12, c.y-5, `font-weight="bold"`, heading)
	for _, tick := range []float64{0.01, 0.03, 0.1, 0.3, 1, 3, 10} {
		color, label := colorGrid, fmt.Sprint(tick)
		if tick == 1 {
			color, label = colorText, "1 (Kafka)"
		}
		c.text(position(tick), c.y-5, `text-anchor="middle"`, label)
		c.line(position(tick), c.y, position(tick), c.y+len(rows)*rowHeight, color, 1)
	}
	for _, row := range rows {
		c.row(row)
	}
	c.y += rowHeight / 2
}

func (c *canvas) row(row comparison) {
	middle, color := c.y+rowHeight/2, colorRatio
	if row.regressed() || row.kafkaWins() {
		color = colorBad
	}
	c.text(plotLeft-10, middle+4, `text-anchor="end"`, row.title)
	c.line(plotLeft, middle, plotRight, middle, colorGrid, 0.5)
	ratio := row.ratios[Kafka]
	c.line(position(ratio.Min), middle, position(ratio.Max), middle, color, 2)
	fmt.Fprintf(&c.body, `<circle cx="%.1f" cy="%d" r="4" fill="%s"/>`+"\n", position(ratio.Median), middle, color)
	c.text(chartWidth-12, middle+4, fmt.Sprintf(`text-anchor="end" fill="%s"`, color), formatRatio(ratio.Median))
	c.y += rowHeight
}

func position(ratio float64) float64 {
	fraction := math.Log(min(max(ratio, lowestRatio), highestRatio)/lowestRatio) / math.Log(highestRatio/lowestRatio)
	return plotLeft + fraction*(plotRight-plotLeft)
}

func (c *canvas) text(x float64, y int, attributes, text string) {
	fmt.Fprintf(&c.body, `<text x="%.1f" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(text))
}

func (c *canvas) line(x1 float64, y1 int, x2 float64, y2 int, color string, width float64) {
	fmt.Fprintf(&c.body, `<line x1="%.1f" y1="%d" x2="%.1f" y2="%d" stroke="%s" stroke-width="%v"/>`+"\n", x1, y1, x2, y2, color, width)
}
