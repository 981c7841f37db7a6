package nodeapi

import "strings"

// AddressPending in a listener's address file means that the listener has no address yet, and that the broker should not
// wait for one. The file is empty until the operator has decided, and otherwise holds the advertised host:port.
const AddressPending = "pending"

// GatedBrokersFile is an optional file in the directory of node.yaml, with a JSON array of the brokers that automatic
// preferred leader election skips. It is not a key of node.yaml because earlier releases reject unknown keys.
const GatedBrokersFile = "gated-brokers.json"

// noRackPrefix cannot start a label value, which has no colons.
const noRackPrefix = "none:"

// Contents of the rack file that start a broker without a rack.
const (
	RackLabelMissing   = noRackPrefix + "label-missing"
	RackNodeUnreadable = noRackPrefix + "node-unreadable"
)

// ParseRack returns the rack in a rack file, which is empty for a broker without one. assigned is false until the operator
// has decided.
func ParseRack(content string) (rack string, assigned bool) {
	content = strings.TrimSpace(content)
	if strings.HasPrefix(content, noRackPrefix) {
		return "", true
	}
	return content, content != ""
}
