// Package nodetest provides the fixtures that the tests of the node's packages share. Only tests import it.
package nodetest
