package controllers_test

import (
	"strconv"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func idOf(pod corev1.Pod) int32 {
	GinkgoHelper()
	id, err := strconv.ParseInt(pod.Labels[specs.LabelNodeID], 10, 32)
	Expect(err).NotTo(HaveOccurred())
	return int32(id)
}

func directoryOf(claim *corev1.PersistentVolumeClaim) ident.UUID {
	GinkgoHelper()
	directory, err := ident.ParseUUID(claim.Annotations[specs.AnnotationDirectoryID])
	Expect(err).NotTo(HaveOccurred())
	return directory
}

func nodes(ids ...ident.NodeID) []ident.NodeID { return ids }
