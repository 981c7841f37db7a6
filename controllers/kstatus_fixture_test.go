package controllers_test

import (
	"context"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	lua "github.com/yuin/gopher-lua"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/internal/testkit/checkout"
)

// gitOpsHealth is how kstatus and the shipped Argo CD health check assess one version of an object.
type gitOpsHealth struct {
	KStatus     kstatus.Status
	Argo        string
	ArgoMessage string
}

func haveHealth(status kstatus.Status, argo string) OmegaMatcher {
	return And(HaveField("KStatus", status), HaveField("Argo", argo))
}

// unstructuredOf returns an empty object with the kind and name of object. Unlike a typed one, it keeps the difference
// between a missing field and a zero.
func unstructuredOf(object client.Object) *unstructured.Unstructured {
	GinkgoHelper()
	kind, err := api.GroupVersionKindFor(object)
	Expect(err).NotTo(HaveOccurred())
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(kind)
	u.SetNamespace(object.GetNamespace())
	u.SetName(object.GetName())
	return u
}

// liveHealth returns a function that assesses the stored version of an object.
func liveHealth(ctx context.Context, object client.Object) func() gitOpsHealth {
	return func() gitOpsHealth {
		u := unstructuredOf(object)
		Expect(api.Get(ctx, client.ObjectKeyFromObject(u), u)).To(Succeed())
		return healthOf(u)
	}
}

func healthOf(u *unstructured.Unstructured) gitOpsHealth {
	GinkgoHelper()
	result, err := kstatus.Compute(u)
	Expect(err).NotTo(HaveOccurred())

	text, err := os.ReadFile(filepath.Join(checkout.Root(), "config", "argocd", "health.yaml"))
	Expect(err).NotTo(HaveOccurred())
	var patch corev1.ConfigMap
	Expect(yaml.UnmarshalStrict(text, &patch)).To(Succeed())
	key := "resource.customizations.health." + u.GroupVersionKind().Group + "_" + u.GetKind()
	Expect(patch.Data).To(HaveKey(key))

	// Argo CD does not load the standard libraries unless a setting enables them.
	vm := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer vm.Close()
	vm.Push(vm.NewFunction(lua.OpenBase))
	vm.Call(0, 0)
	vm.SetGlobal("obj", luaValue(vm, u.Object))
	Expect(vm.DoString(patch.Data[key])).To(Succeed())
	argo := vm.CheckTable(-1)
	return gitOpsHealth{KStatus: result.Status, Argo: argo.RawGetString("status").String(), ArgoMessage: argo.RawGetString("message").String()}
}

func luaValue(vm *lua.LState, value any) lua.LValue {
	switch value := value.(type) {
	case string:
		return lua.LString(value)
	case bool:
		return lua.LBool(value)
	case int64:
		return lua.LNumber(value)
	case []any:
		table := vm.NewTable()
		for _, item := range value {
			table.Append(luaValue(vm, item))
		}
		return table
	case map[string]any:
		table := vm.NewTable()
		for key, item := range value {
			table.RawSetString(key, luaValue(vm, item))
		}
		return table
	}
	return lua.LNil
}
