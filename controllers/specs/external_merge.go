package specs

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// annotationSpecified records which labels, annotations and optional fields of a Service came from the spec. The operator
// removes those when the spec drops them, and preserves what the API server, webhooks and other controllers set.
const annotationSpecified = labelPrefix + "specified"

type specified struct {
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
	Fields      []string `json:"fields,omitempty"`
}

// optionalFields returns the fields that the spec may leave to others. It omits node ports and loadBalancerClass, which
// stay when the spec drops them: clients depend on the first, and the second is immutable.
func optionalFields(spec *corev1.ServiceSpec) map[string]reflect.Value {
	return map[string]reflect.Value{
		"externalTrafficPolicy":         reflect.ValueOf(&spec.ExternalTrafficPolicy).Elem(),
		"loadBalancerSourceRanges":      reflect.ValueOf(&spec.LoadBalancerSourceRanges).Elem(),
		"loadBalancerIP":                reflect.ValueOf(&spec.LoadBalancerIP).Elem(),
		"allocateLoadBalancerNodePorts": reflect.ValueOf(&spec.AllocateLoadBalancerNodePorts).Elem(),
		"ipFamilyPolicy":                reflect.ValueOf(&spec.IPFamilyPolicy).Elem(),
	}
}

func recordSpecified(service *corev1.Service) {
	fields := optionalFields(&service.Spec)
	maps.DeleteFunc(fields, func(_ string, value reflect.Value) bool { return value.IsZero() })
	content, _ := json.Marshal(specified{ // Strings always encode.
		Labels:      slices.Sorted(maps.Keys(service.Labels)),
		Annotations: slices.Sorted(maps.Keys(service.Annotations)),
		Fields:      slices.Sorted(maps.Keys(fields)),
	})
	service.Annotations[annotationSpecified] = string(content)
}

func specifiedIn(object metav1.Object) (s specified) {
	_ = json.Unmarshal([]byte(object.GetAnnotations()[annotationSpecified]), &s) // Without a record, nothing is removed.
	return s
}

// MergeExternalMetadata applies the labels and annotations of a Service that ExternalService built to an object.
func MergeExternalMetadata(existing metav1.Object, wanted *corev1.Service) {
	previous := specifiedIn(existing)
	existing.SetLabels(replaceKeys(existing.GetLabels(), previous.Labels, wanted.Labels))
	existing.SetAnnotations(replaceKeys(existing.GetAnnotations(), previous.Annotations, wanted.Annotations))
}

func replaceKeys(existing map[string]string, previous []string, wanted map[string]string) map[string]string {
	merged := maps.Collect(maps.All(existing))
	for _, key := range previous {
		delete(merged, key)
	}
	maps.Copy(merged, wanted)
	return merged
}

// MergeExternalService applies a Service that ExternalService built to the existing one, and reports whether that changed.
func MergeExternalService(existing, wanted *corev1.Service) (changed bool) {
	before := existing.DeepCopy()
	previous := specifiedIn(existing)
	MergeExternalMetadata(existing, wanted)

	spec := &existing.Spec
	fields := optionalFields(spec)
	for name, value := range optionalFields(&wanted.Spec) {
		if !value.IsZero() || slices.Contains(previous.Fields, name) {
			fields[name].Set(value)
		}
	}
	if spec.Type != wanted.Spec.Type { // The API server clears the other fields that the new type does not have.
		spec.LoadBalancerClass, spec.LoadBalancerSourceRanges = wanted.Spec.LoadBalancerClass, wanted.Spec.LoadBalancerSourceRanges
	}
	port := wanted.Spec.Ports[0]
	if len(spec.Ports) > 0 {
		port.AppProtocol = spec.Ports[0].AppProtocol
		if port.NodePort == 0 && wanted.Spec.Type != corev1.ServiceTypeClusterIP {
			port.NodePort = spec.Ports[0].NodePort
		}
	}
	spec.Type, spec.Selector, spec.Ports = wanted.Spec.Type, wanted.Spec.Selector, []corev1.ServicePort{port}
	spec.PublishNotReadyAddresses = wanted.Spec.PublishNotReadyAddresses
	return !equality.Semantic.DeepEqual(before, existing)
}
