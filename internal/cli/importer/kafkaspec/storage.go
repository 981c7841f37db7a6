package kafkaspec

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// The sizes that replace ephemeral storage without a limit.
const ephemeralBrokerSize, ephemeralVoterSize = "10Gi", "1Gi"

// convertStorage returns one volume that holds as much as the volumes of any node in the groups. It is deleted with the
// cluster only if all of those are.
func convertStorage(groups []nodeGroup) (spec hwv1alpha1.StorageSpec, err error) {
	deleted, classes := true, 0
	for _, g := range groups {
		storage := g.own.at("storage")
		volumes := []field{storage}
		if storage.at("type").value == "jbod" {
			storage.at("type").skip()
			volumes = storage.at("volumes").items()
		}
		if len(volumes) == 0 {
			return spec, fmt.Errorf("the storage of the nodes %s has no volume", g.name)
		}
		var total resource.Quantity
		for _, f := range volumes {
			v, err := readVolume(f, g.broker)
			if err != nil {
				return spec, fmt.Errorf("the storage of the nodes %s is invalid: %w", g.name, err)
			}
			total.Add(v.size)
			if deleted, classes = deleted && v.deleted, classes+1; classes == 1 && v.class != "" {
				spec.StorageClassName = &v.class
			} else if v.class != ptr.Deref(spec.StorageClassName, "") {
				f.warn("has another class than the first volume, whose class applies to all nodes of this role")
			}
		}
		if len(volumes) > 1 {
			storage.warn("has %d volumes; a node has one, of their total size", len(volumes))
		}
		if !spec.Size.IsZero() && total.Cmp(spec.Size) != 0 {
			storage.note("differs in size from that of another node pool; all nodes of this role get the largest")
		}
		if total.Cmp(spec.Size) > 0 {
			spec.Size = total
		}
	}
	if deleted {
		spec.Retention = new(hwv1alpha1.VolumesDelete)
	}
	return spec, nil
}

type volume struct {
	size    resource.Quantity
	class   string
	deleted bool
}

func readVolume(f field, broker bool) (v volume, err error) {
	f.at("id").skip()
	switch kind := take[string](f.at("type")); kind {
	case "persistent-claim":
		v.class, v.deleted = take[string](f.at("class")), take[bool](f.at("deleteClaim"))
		v.size, err = parse[resource.Quantity](f.at("size"))
	case "ephemeral":
		size := resource.MustParse(ephemeralVoterSize)
		if broker {
			size = resource.MustParse(ephemeralBrokerSize)
		}
		v.size, v.deleted = *cmp.Or(take[*resource.Quantity](f.at("sizeLimit")), &size), true
		f.warn("is ephemeral, and nodes always have a PVC: it has %s of the default class", &v.size)
	default:
		return v, fmt.Errorf("%s.type is %.64q; expected persistent-claim, jbod or ephemeral", f.path, kind)
	}
	if err == nil && v.size.Cmp(resource.MustParse("1Mi")) < 0 {
		err = fmt.Errorf("%s needs a size of at least 1Mi, such as 100Gi", f.path)
	}
	return v, err
}

func volumeMetadata(g nodeGroup) *hwv1alpha1.VolumeMetadata {
	labels, annotations := takeMetadata(g.setting("template", "persistentVolumeClaim").at("metadata"))
	return unlessZero(hwv1alpha1.VolumeMetadata{Labels: labels, Annotations: annotations})
}
