package helm

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// keepAnnotations opt an object out of deletion by Helm, Argo CD and Flux.
var keepAnnotations = map[string]string{
	"helm.sh/resource-policy":            "keep",
	"argocd.argoproj.io/sync-options":    "Prune=false,Delete=false",
	"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
	"kustomize.toolkit.fluxcd.io/prune":  "disabled",
}

var _ = Describe("The Helm chart", Label("helm", "chart"), func() {
	limit := fw.Limit(2 * time.Minute)
	BeforeEach(requireHelm)

	It("passes helm lint --strict with each value set", limit, func(ctx SpecContext) {
		for name, values := range valueSets {
			out, err := helm(ctx, append([]string{"lint", "--strict", chart()}, values...)...)
			Expect(err).NotTo(HaveOccurred(), "%s: %s", name, out)
		}
	})

	It("rejects invalid values and names the key", limit, func(ctx SpecContext) {
		for _, invalid := range invalidValues {
			_, err := template(ctx, "--set", invalid.set)
			Expect(err).To(HaveOccurred(), invalid.set)
			// The error starts with the command line, which always contains the key.
			_, message, _ := strings.Cut(err.Error(), "exit status")
			Expect(message).To(ContainSubstring(invalid.key), invalid.set)
		}
	})

	It("warns about the default image, which is in no registry", limit, func(ctx SpecContext) {
		notes := func(args ...string) string {
			return fw.Must(helm(ctx, append([]string{"install", release, "--dry-run=client"}, args...)...))
		}
		warning := And(ContainSubstring("WARNING: the image highwater:"), ContainSubstring("make deploy "))
		Expect([]string{notes(chart()), notes(packageChart(ctx))}).To(HaveEach(warning))
		Expect(notes(chart(), "--set", "image.repository=registry.example/hw")).NotTo(ContainSubstring("WARNING"))
	})

	It("accepts the values of the baseline chart", limit, func(ctx SpecContext) {
		Expect(template(ctx, "--values", filepath.Join(baselineChart(ctx), "values.yaml"))).To(ContainSubstring(`image: "highwater:latest"`))
	})

	It("defaults to the release's image when packaged for a registry", limit, func(ctx SpecContext) {
		packaged := packageChart(ctx, "-registry", "registry.example/team")
		fw.Must(helm(ctx, "lint", "--strict", packaged))
		Expect(helm(ctx, "template", release, packaged)).To(ContainSubstring(`image: "registry.example/team/highwater:` + packagedVersion + `"`))
	})

	It("never renders the ReplicaSet as an object that Helm could delete", limit, func(ctx SpecContext) {
		objects := parse(fw.Must(helm(ctx, "template", release, chart(), "--namespace", fw.SystemNamespace,
			"--set", "replicaSet.enabled=true,watchNamespaces={team-a,team-b}")))
		Expect(objects).To(And(HaveKey("Job/"+fw.SystemNamespace+"/highwater-replicaset"), HaveKey("Role/team-a/highwater-replicaset")))
		Expect(objects).NotTo(Or(HaveKey(HavePrefix("ReplicaSet/")), HaveKey(HavePrefix("ClusterRole"))))
	})

	It("has every value in the schema and the README", func() {
		read := func(name string) string { return string(fw.Must(os.ReadFile(filepath.Join(chart(), name)))) }
		expectDocumented("", decode(read("values.yaml")), decode(read("values.schema.json")), read("README.md"))
	})

	It("installs the same objects as config/, apart from labels and annotations", limit, func(ctx SpecContext) {
		got, want := render(ctx), kustomizeObjects()
		Expect(slices.Sorted(maps.Keys(got))).To(Equal(slices.Sorted(maps.Keys(want))))
		for key := range want {
			if strings.HasPrefix(key, "CustomResourceDefinition/") || strings.HasPrefix(key, "ValidatingAdmissionPolicy") {
				for name, value := range keepAnnotations {
					Expect(annotations(got[key])).To(HaveKeyWithValue(name, value), key)
				}
			}
			Expect(withoutMetadata(got[key])).To(BeComparableTo(withoutMetadata(want[key])), key)
		}
	})

	It("grants no cluster-wide permissions with watchNamespaces", limit, func(ctx SpecContext) {
		rules := render(ctx)["ClusterRole//"+fw.OperatorName]["rules"].([]any)
		rules = slices.DeleteFunc(rules, func(rule any) bool { return slices.Equal(rule.(object)["resources"].([]any), []any{"nodes"}) })
		objects := render(ctx, valueSets["namespaced"]...)
		Expect(objects).NotTo(HaveKey(HavePrefix("ClusterRole")))
		for _, namespace := range []string{"team-a", "team-b"} {
			Expect(objects["Role/"+namespace+"/"+fw.OperatorName]).To(HaveKeyWithValue("rules", rules))
			Expect(objects).To(HaveKey("RoleBinding/" + namespace + "/" + fw.OperatorName))
		}
	})

	It("grants access to routes, unless rbac.routes is false", limit, func(ctx SpecContext) {
		key := "ClusterRole//" + fw.OperatorName
		routes := ContainElement(HaveKeyWithValue("resources", ContainElement(ContainSubstring("routes"))))
		Expect(render(ctx)[key]["rules"]).To(routes)
		Expect(render(ctx, "--set", "rbac.routes=false")[key]["rules"]).NotTo(routes)
	})

	It("aggregates its roles like config/, unless rbac.aggregate is false", limit, func(ctx SpecContext) {
		got, want, without := render(ctx), kustomizeObjects(), render(ctx, "--set", "rbac.aggregate=false")
		for name, builtIn := range map[string][]string{"view": {"view"}, "edit": {"edit", "admin"}} {
			key := "ClusterRole//highwater-" + name
			for _, role := range builtIn {
				aggregated := HaveKeyWithValue("metadata", HaveKeyWithValue("labels", HaveKeyWithValue("rbac.authorization.k8s.io/aggregate-to-"+role, "true")))
				Expect([]object{got[key], want[key]}).To(HaveEach(aggregated), key)
			}
			Expect(without).NotTo(HaveKey(key))
		}
	})

	It("fixes no user or group ID, and passes podIDs to the operator", limit, func(ctx SpecContext) {
		Expect(template(ctx, "--show-only", "templates/deployment.yaml", "--set", "podIDs=platform")).
			To(And(ContainSubstring("- --pod-ids=platform\n"), Not(MatchRegexp("runAsUser|runAsGroup|fsGroup"))))
	})

	It("drops the keep policy and warns with crds.keep=false", limit, func(ctx SpecContext) {
		for key, o := range render(ctx, "--set", "crds.keep=false") {
			for name := range keepAnnotations {
				Expect(annotations(o)).NotTo(HaveKey(name), key)
			}
		}
		Expect(helm(ctx, "install", release, chart(), "--dry-run=client", "--set", "crds.keep=false")).To(ContainSubstring("WARNING: crds.keep=false"))
	})
})

func withoutMetadata(o object) object {
	delete(o, "metadata")
	if spec, ok := o["spec"].(object); ok && o["kind"] == "Deployment" {
		delete(spec, "selector")
		delete(spec["template"].(object), "metadata")
	}
	return o
}

// expectDocumented compares the keys below path. A Kubernetes type counts as a single value.
func expectDocumented(path string, values, schema object, readme string) {
	properties, nested := schema["properties"].(object)
	if !nested || path == "resources" || path == "affinity" {
		Expect(readme).To(ContainSubstring("`" + path + "`"))
		return
	}
	if path == "" {
		delete(properties, "global") // defined by Helm
	}
	Expect(slices.Sorted(maps.Keys(values))).To(Equal(slices.Sorted(maps.Keys(properties))), "keys of %q in values.yaml and the schema", path)
	for key, value := range values {
		inner, _ := value.(object)
		expectDocumented(strings.TrimPrefix(path+"."+key, "."), inner, properties[key].(object), readme)
	}
}
