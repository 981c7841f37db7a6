package importer

import (
	"io"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// manifest is an object without a status.
type manifest struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        metav1.ObjectMeta `json:"metadata"`
	Spec            any               `json:"spec"`
}

// render writes a JSON List, or else YAML documents. Each document starts with a separator, so that the outputs of
// several runs can be concatenated.
func render(w io.Writer, format session.Format, sets []*hwv1alpha1.ReplicaSet, topics []*hwv1alpha1.Topic, users []*hwv1alpha1.User) error {
	var manifests []manifest
	for _, set := range sets {
		manifests = append(manifests, manifest{set.TypeMeta, set.ObjectMeta, set.Spec})
	}
	for _, topic := range topics {
		manifests = append(manifests, manifest{topic.TypeMeta, topic.ObjectMeta, topic.Spec})
	}
	for _, user := range users {
		manifests = append(manifests, manifest{user.TypeMeta, user.ObjectMeta, user.Spec})
	}
	if format == session.JSON {
		return format.Print(w, map[string]any{"apiVersion": "v1", "kind": "List", "items": manifests}, nil)
	}
	format = session.YAML
	for _, m := range manifests {
		if _, err := io.WriteString(w, "---\n"); err != nil {
			return err
		}
		if err := format.Print(w, m, nil); err != nil {
			return err
		}
	}
	return nil
}
