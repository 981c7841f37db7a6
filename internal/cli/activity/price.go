package activity

import (
	"errors"
	"math"
	"strconv"

	"github.com/spf13/cobra"
)

// Price is what 1 GB across zones costs, in the user's currency. It is 0 if the user has named none.
type Price float64

const (
	bytesPerGB      = 1e9
	secondsPerMonth = 30 * 24 * 3600
	// maxPrice keeps a cost finite.
	maxPrice = 1e9
)

// AddFlag adds --price-per-gb.
func (p *Price) AddFlag(cmd *cobra.Command) {
	cmd.Flags().Var(p, "price-per-gb", "price of 10^9 bytes between zones, for both directions together, such as 0.02; without it, no costs are shown")
}

// Set implements pflag.Value.
func (p *Price) Set(text string) error {
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(value) || value <= 0 || value > maxPrice {
		return errors.New("use a positive number without a currency, such as 0.02")
	}
	*p = Price(value)
	return nil
}

func (p *Price) String() string { return strconv.FormatFloat(float64(*p), 'f', -1, 64) }

// Type implements pflag.Value.
func (*Price) Type() string { return "number" }

// perMonth returns the cost of a rate that lasts for 30 days.
func (p *Price) perMonth(bytesPerSecond float64) float64 {
	return bytesPerSecond * secondsPerMonth / bytesPerGB * float64(*p)
}
