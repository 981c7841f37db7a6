package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// secretSuffix distinguishes a User's Secret from Strimzi's, which has the name of the KafkaUser and exists as long as
// clients are moving.
const secretSuffix = "-highwater"

// Limits of a User's spec.secret.
const (
	maxSecretMetadata  = 32
	maxAnnotationBytes = 4096
)

// readKafkaUser rejects whatever Strimzi's schema would reject and could change the access.
func readKafkaUser(o object, secret string, to target, r *report) (account, error) {
	a := account{subject: o.String(), cluster: o.text("metadata", "labels", clusterLabel)}
	err := o.checkMappings("metadata", "metadata.labels", "metadata.annotations", "spec", "spec.authentication", "spec.authorization", "spec.quotas",
		"spec.template", "spec.template.secret", "spec.template.secret.metadata", "spec.template.secret.metadata.labels", "spec.template.secret.metadata.annotations")
	if err = cmp.Or(err, o.checkStrings("metadata.name", "metadata.namespace")); err != nil {
		return a, err
	} else if o.get("metadata", "deletionTimestamp") != nil {
		return a, errors.New("the KafkaUser is being deleted")
	}
	a.user.Name, a.user.Namespace = o.text("metadata", "name"), o.text("metadata", "namespace")
	reportUnknownFields(o, "", o.fields, r, "apiVersion", "kind", "metadata", "spec", "status")
	reportUnknownFields(o, "spec.", o.mapping("spec"), r, "authentication", "authorization", "quotas", "template")
	if err := cmp.Or(a.readAuthentication(o, secret, to, r), a.readAuthorization(o, r), a.readQuotas(o, r)); err != nil {
		return a, err
	}
	a.readSecretTemplate(o, r)
	reportDivergence(o, "user", r)
	a.user.Labels, a.user.Annotations = portableMetadata(o, r)
	return a, nil
}

func (a *account) readAuthentication(o object, secret string, to target, r *report) error {
	spec, auth := &a.user.Spec, o.mapping("spec", "authentication")
	reportUnknownFields(o, "spec.authentication.", auth, r, "type", "password", "validityDays", "renewalDays")
	switch kind := o.text("spec", "authentication", "type"); {
	case auth == nil:
		spec.Authentication.Type = hwv1alpha1.UserExternal
		a.advise(note, "it has no authentication, so the User has the type External and manages only ACLs and quotas")
		return nil
	case kind == "tls-external":
		spec.Authentication.Type, spec.Username = hwv1alpha1.UserExternal, "CN="+a.user.Name
		if !to.keepCA {
			a.advise(warning, "its certificate works only on a listener whose clientCA has the CA that issued it")
		}
		return nil
	case kind == "tls":
		spec.Authentication.Type = hwv1alpha1.UserCertificate
		if to.keepCA {
			a.advise(warning, "nothing renews Strimzi's certificate; before it expires, give its clients tls.crt and tls.key of the Secret NAME%s", secretSuffix)
		} else {
			a.advise(warning, "the User gets a new certificate for the same principal; give its clients tls.crt, tls.key and ca.crt of the Secret NAME%s", secretSuffix)
		}
		if auth["validityDays"] != nil || auth["renewalDays"] != nil {
			a.advise(warning, "dropped validityDays and renewalDays; set the ReplicaSet's spec.tls.userCertificateLifetime")
		}
	case kind == "scram-sha-512":
		spec.Authentication.Type = hwv1alpha1.UserPassword
		if err := a.readPassword(o, secret, to); err != nil {
			return err
		}
	default:
		return fmt.Errorf("spec.authentication.type is %.64q; expected scram-sha-512, tls or tls-external", kind)
	}
	spec.Secret = &hwv1alpha1.UserSecret{Name: hwv1alpha1.ObjectName(a.user.Name + secretSuffix)}
	return nil
}

// readPassword references the Secret that the KafkaUser references, or else the one that Strimzi generates.
func (a *account) readPassword(o object, generated string, to target) error {
	if to.generatePasswords {
		a.advise(note, "the User gets a new password, in the Secret NAME%s", secretSuffix)
		return nil
	}
	name, key := generated, hwv1alpha1.UserKeyPassword
	supplied := o.get("spec", "authentication", "password") != nil
	if supplied {
		ref := object{fields: o.mapping("spec", "authentication", "password", "valueFrom", "secretKeyRef")}
		name, key = ref.text("name"), ref.text("key")
		if len(validation.IsConfigMapKey(key)) > 0 {
			name = ""
		}
	}
	switch {
	case len(validation.IsDNS1123Subdomain(name)) > 0 && (supplied || name != a.user.Name):
		return errors.New("spec.authentication.password needs valueFrom.secretKeyRef with the name and key of a Secret")
	case supplied:
		a.advise(warning, "the User references the same password; label that Secret with %s=true", hwv1alpha1.PasswordSourceLabel)
	default:
		a.advise(warning, "the User references the password in Strimzi's Secret; add the label %s: \"true\" to the KafkaUser's spec.template.secret.metadata.labels, "+
			"and remove passwordSecretRef before you delete the KafkaUser, or pass --generate-passwords", hwv1alpha1.PasswordSourceLabel)
	}
	if to.namespace != "" && a.user.Namespace != "" && to.namespace != a.user.Namespace {
		a.advise(warning, "copy the Secret with its password to the namespace %s", to.namespace)
	}
	a.user.Spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: hwv1alpha1.ObjectName(name)}
	if key != hwv1alpha1.UserKeyPassword {
		a.user.Spec.Authentication.PasswordSecretRef.Key = key
	}
	return nil
}

func (a *account) readAuthorization(o object, r *report) error {
	authorization := o.mapping("spec", "authorization")
	reportUnknownFields(o, "spec.authorization.", authorization, r, "type", "acls")
	rules, isList := authorization["acls"].([]any)
	switch {
	case authorization != nil && authorization["type"] != "simple":
		return fmt.Errorf("spec.authorization.type is %.64q; expected simple", o.text("spec", "authorization", "type"))
	case authorization["acls"] != nil && !isList:
		return errors.New("spec.authorization.acls is not a list")
	}
	for i, rule := range rules {
		fields, _ := rule.(map[string]any)
		path := fmt.Sprintf("spec.authorization.acls[%d]", i)
		bindings, err := readACLRule(object{fields: fields})
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		a.acls = append(a.acls, bindings...)
		reportUnknownFields(o, path+".", fields, r, "resource", "type", "host", "operation", "operations")
		reportUnknownFields(o, path+".resource.", object{fields: fields}.mapping("resource"), r, "type", "name", "patternType")
	}
	return nil
}

var strimziResources = map[string]hwv1alpha1.ACLResourceType{
	"topic": hwv1alpha1.ResourceTopic, "group": hwv1alpha1.ResourceGroup, "cluster": hwv1alpha1.ResourceCluster, "transactionalId": hwv1alpha1.ResourceTransactionalID,
}

func readACLRule(rule object) ([]binding, error) {
	if err := rule.checkStrings("type", "host", "operation", "resource.name", "resource.patternType"); err != nil {
		return nil, err
	}
	permission, pattern := cmp.Or(rule.text("type"), "allow"), cmp.Or(rule.text("resource", "patternType"), "literal")
	b := binding{
		resource: strimziResources[rule.text("resource", "type")], name: rule.text("resource", "name"), prefixed: pattern == "prefix",
		deny: permission == "deny", host: cmp.Or(rule.text("host"), "*"),
	}
	operations, _ := rule.get("operations").([]any)
	switch single := rule.get("operation"); {
	case b.resource == "":
		return nil, errors.New("resource.type must be topic, group, cluster or transactionalId")
	case permission != "allow" && !b.deny:
		return nil, errors.New("type must be allow or deny")
	case pattern != "literal" && !b.prefixed:
		return nil, errors.New("resource.patternType must be literal or prefix")
	case single != nil && rule.get("operations") != nil:
		return nil, errors.New("set operations or the deprecated operation, not both")
	case single != nil:
		operations = []any{single}
	case len(operations) == 0:
		return nil, errors.New("operations must be a list with at least 1 operation")
	}
	if b.resource == hwv1alpha1.ResourceCluster {
		b.name, b.prefixed = "", false // Strimzi ignores both.
	}
	var bindings []binding
	for _, operation := range operations {
		b.operation = hwv1alpha1.ACLOperation(fmt.Sprint(operation))
		if !slices.Contains(operationsOn[hwv1alpha1.ResourceTopic], b.operation) && !slices.Contains(operationsOn[hwv1alpha1.ResourceCluster], b.operation) {
			return nil, fmt.Errorf("%.64q is not an operation, such as Read, Write or All", b.operation)
		}
		bindings = append(bindings, b)
	}
	return bindings, nil
}

var strimziQuotas = map[string]string{
	"producerByteRate": access.ProducerByteRate, "consumerByteRate": access.ConsumerByteRate,
	"requestPercentage": access.RequestPercentage, "controllerMutationRate": access.ControllerMutationRate,
}

func (a *account) readQuotas(o object, r *report) error {
	quotas, fields := o.mapping("spec", "quotas"), slices.Sorted(maps.Keys(strimziQuotas))
	reportUnknownFields(o, "spec.quotas.", quotas, r, fields...)
	a.quotas = map[string]float64{}
	for _, field := range fields {
		if quotas[field] == nil {
			continue
		}
		text, _ := valueText(quotas[field])
		value, err := strconv.ParseFloat(text, 64)
		if err != nil || !decimal.MatchString(text) || value < 0 {
			return fmt.Errorf("spec.quotas.%s is %.64q; expected a number of at least 0", field, fmt.Sprint(quotas[field]))
		}
		a.quotas[strimziQuotas[field]] = value
	}
	return nil
}

func (a *account) readSecretTemplate(o object, r *report) {
	template := object{fields: o.mapping("spec", "template")}
	reportUnknownFields(o, "spec.template.", template.fields, r, "secret")
	reportUnknownFields(o, "spec.template.secret.", template.mapping("secret"), r, "metadata")
	reportUnknownFields(o, "spec.template.secret.metadata.", template.mapping("secret", "metadata"), r, "labels", "annotations")
	if secret := a.user.Spec.Secret; secret != nil {
		secret.Labels = secretMetadata[hwv1alpha1.LabelText](a, "label", template, func(value string) bool { return len(validation.IsValidLabelValue(value)) == 0 })
		secret.Annotations = secretMetadata[hwv1alpha1.AnnotationText](a, "annotation", template, func(value string) bool { return len(value) <= maxAnnotationBytes })
	} else if template.fields != nil {
		a.advise(note, "dropped spec.template, because the user has no Secret")
	}
}

func secretMetadata[T ~string](a *account, field string, template object, validValue func(string) bool) map[string]T {
	kept, all := map[string]T{}, template.mapping("secret", "metadata", field+"s")
	for _, key := range slices.Sorted(maps.Keys(all)) {
		switch value, isText := all[key].(string); {
		case strings.HasPrefix(key, hwv1alpha1.GroupVersion.Group+"/") || isOwnershipKey(key):
			a.advise(note, "dropped the %s %s of its Secret, which is reserved", field, key)
		case !isText || len(validation.IsQualifiedName(key)) > 0 || !validValue(value) || len(kept) == maxSecretMetadata:
			a.advise(warning, "dropped the %s %.100q of its Secret; a User takes up to %d valid ones, with strings as values", field, key, maxSecretMetadata)
		default:
			kept[key] = T(value)
		}
	}
	return kept
}
