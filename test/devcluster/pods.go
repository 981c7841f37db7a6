package devcluster

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/test/nodes"
)

// Pod reads a pod.
func (c *Cluster) Pod(ctx context.Context, name string) (*corev1.Pod, error) {
	var pod corev1.Pod
	return &pod, c.Client.Get(ctx, client.ObjectKey{Namespace: Namespace, Name: name}, &pod)
}

// Cordon sets whether every Kubernetes node rejects new pods.
func (c *Cluster) Cordon(ctx context.Context, cordoned bool) error {
	var hosts corev1.NodeList
	if err := c.Client.List(ctx, &hosts); err != nil {
		return err
	}
	for _, host := range hosts.Items {
		patch := client.MergeFrom(host.DeepCopy())
		host.Spec.Unschedulable = cordoned
		if err := c.Client.Patch(ctx, &host, patch); err != nil {
			return err
		}
	}
	return nil
}

// ClaimDir is the directory of this machine that a pod's volume is.
func (c *Cluster) ClaimDir(ctx context.Context, name string) (string, error) {
	pod, err := c.Pod(ctx, name)
	if err != nil {
		return "", err
	}
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			return c.VolumeDir(ctx, client.ObjectKey{Namespace: Namespace, Name: v.PersistentVolumeClaim.ClaimName})
		}
	}
	return "", fmt.Errorf("pod %s has no PVC", name)
}

// VolumeDir returns the directory behind a bound PVC.
func (c *Cluster) VolumeDir(ctx context.Context, key client.ObjectKey) (string, error) {
	var claim corev1.PersistentVolumeClaim
	if err := c.Client.Get(ctx, key, &claim); err != nil {
		return "", err
	}
	var pv corev1.PersistentVolume
	if err := c.Client.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, &pv); err != nil {
		return "", err
	}
	switch {
	case pv.Spec.HostPath != nil:
		return pv.Spec.HostPath.Path, nil
	case pv.Spec.Local != nil:
		return pv.Spec.Local.Path, nil
	}
	return "", fmt.Errorf("the volume of PVC %s is no directory of this machine", key)
}

// MetadataDir is the directory of this machine that has a node's metadata log and snapshots.
func (c *Cluster) MetadataDir(ctx context.Context, pod string) (string, error) {
	volume, err := c.ClaimDir(ctx, pod)
	if err != nil {
		return "", err
	}
	var found string
	err = filepath.WalkDir(volume, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == ident.MetadataTopic+"-0" {
			found = path
			return fs.SkipAll
		}
		return err
	})
	if err == nil && found == "" {
		err = fmt.Errorf("the volume of pod %s has no metadata log", pod)
	}
	return found, err
}

// Metrics returns all of a node's metrics (nodes.Scrape). It presents the viewer's certificate if the node has TLS.
func (c *Cluster) Metrics(ctx context.Context, name string) (string, error) {
	return c.MetricsIn(ctx, Namespace, name)
}

// MetricsIn is Metrics for a pod of any namespace.
func (c *Cluster) MetricsIn(ctx context.Context, namespace, name string) (string, error) {
	pod, rs := &corev1.Pod{}, &hwv1alpha1.ReplicaSet{}
	if err := c.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, pod); err != nil {
		return "", err
	}
	if specs.StageOf(pod) == hwv1alpha1.TLSOff {
		address, err := localkube.Connect(c.Dir).PodAddress(ctx, namespace, name, "http")
		if err != nil {
			return "", err
		}
		return nodes.Scrape(ctx, address)
	}
	if err := c.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: pod.Labels[specs.LabelReplicaSet]}, rs); err != nil {
		return "", err
	}
	viewer, err := c.peerOf(ctx, rs, identity.Identity{Role: identity.Viewer})
	if err != nil {
		return "", err
	}
	return nodes.ScrapeWith(ctx, viewer.HTTP(), "https://"+viewer.Address(name, specs.PortHTTP))
}

// RelayedBytes returns how many bytes a broker's process has received through the bucket.
func (c *Cluster) RelayedBytes(ctx context.Context, namespace, pod string) (int64, error) {
	text, err := c.MetricsIn(ctx, namespace, pod)
	if err != nil {
		return 0, err
	}
	bytes, err := nodes.FindMetric(text, `highwater_relay_received_bytes_total{path="bucket"}`)
	return int64(bytes), err
}

// Metric returns one of a node's metrics (nodes.Metric).
func (c *Cluster) Metric(ctx context.Context, pod, name string) (float64, error) {
	text, err := c.Metrics(ctx, pod)
	if err != nil {
		return 0, err
	}
	return nodes.FindMetric(text, name)
}
