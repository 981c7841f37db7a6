// Package nodeconfig maintains the nodes' ConfigMap.
//
// It includes nodeapi.GatedBrokersFile, with the brokers whose pods have a readiness gate and are not ready. The
// operator annotates the voters' pods so that their kubelets update the file, and voters read it every 15 s.
// While a cluster starts on existing data, it also includes access.RosterFile.
package nodeconfig
