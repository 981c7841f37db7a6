package framework

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

// Tenancy is a secure cluster of 3 combined nodes with 2 tenants. It needs the local backend.
type Tenancy struct {
	*Cluster
	// Admin may do everything, in the ReplicaSet's namespace.
	Admin *Team
	// Shop and Bank have the namespaces shop and bank, the prefixes shop. and bank., and limits of 10 partitions and 4
	// Users. Each starts with the User PREFIXapp, whose ACLs are those of NewUser, and without Topics.
	Shop, Bank *Team
}

// Team runs commands with the RBAC permissions of one namespace, which is also the default of its kubeconfig. Its
// Cluster's methods act on that namespace as an administrator.
type Team struct {
	*Cluster
	// Prefix is empty for the administrator.
	Prefix string

	replicaSet client.ObjectKey
	terminal   *Terminal
	kubeconfig string
}

// NewTenancy is NewCluster for a Tenancy. edits change the ReplicaSet before it is created.
func NewTenancy(edits ...func(*hwv1alpha1.ReplicaSetSpec)) *Tenancy {
	t := &Tenancy{Cluster: NewCluster(Setup{}), Admin: &Team{}, Shop: &Team{}, Bank: &Team{}}
	terminal := NewTerminal(t.Cluster)
	BeforeAll(func(ctx SpecContext) {
		*t.Admin = Team{Cluster: t.Cluster, replicaSet: t.Key(ReplicaSetName), terminal: terminal, kubeconfig: t.Kubeconfig()}
		// Shop has the Role for an operator with watchNamespaces, and Bank what the built-in role edit gives.
		*t.Shop = t.Admin.addTenant(ctx, "shop", "topics", "hwusers")
		*t.Bank = t.Admin.addTenant(ctx, "bank", "topics", "hwusers", "partitions", "hwreplicasets", "mirrors")

		rs := highwatertest.NewReplicaSet(t.Namespace, ReplicaSetName, 3)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{
			Replicas: 3, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}, Storage: rs.Spec.Storage,
			Tenants: &[]hwv1alpha1.Tenant{t.Shop.grant(), t.Bank.grant()},
		}
		for _, edit := range edits {
			edit(&rs.Spec)
		}
		Expect(t.Client.Create(ctx, rs)).To(Succeed())
		Eventually(ctx, t.ReplicaSet).Within(Seconds(180)).Should(And(HaveTrue(hwv1alpha1.ReplicaSetReady), HaveTrue(hwv1alpha1.ReplicaSetReplicasAvailable)))
		for _, tenant := range []*Team{t.Shop, t.Bank} {
			tenant.Create(ctx, tenant.NewUser(tenant.Prefix+"app"))
		}
	})
	return t
}

// addTenant creates a namespace, and a Kubernetes user that may edit some of Highwater's resources there and read the Secrets.
func (t *Team) addTenant(ctx context.Context, namespace string, resources ...string) Team {
	GinkgoHelper()
	name := metav1.ObjectMeta{Namespace: namespace, Name: namespace + "-team"}
	for _, object := range []client.Object{
		RestrictedNamespace(namespace),
		&rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{hwv1alpha1.GroupVersion.Group}, Resources: resources, Verbs: []string{rbacv1.VerbAll}},
			{APIGroups: []string{"", "events.k8s.io"}, Resources: []string{"secrets", "events"}, Verbs: []string{"get", "list", "watch"}},
			{APIGroups: []string{""}, Resources: []string{"serviceaccounts/token"}, Verbs: []string{"create"}},
		}},
		&rbacv1.RoleBinding{
			ObjectMeta: name, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: name.Name},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: name.Name}},
		},
	} {
		Expect(t.Client.Create(ctx, object)).To(Succeed())
	}
	config := Must(clientcmd.LoadFromFile(t.kubeconfig))
	current := config.Contexts[config.CurrentContext]
	current.Namespace, config.AuthInfos[current.AuthInfo].Impersonate = namespace, name.Name
	// The plugin recognizes the local cluster by the directory of the kubeconfig.
	kubeconfig := filepath.Join(t.Local.Dir(), name.Name+".kubeconfig")
	Expect(clientcmd.WriteToFile(*config, kubeconfig)).To(Succeed())
	own := *t.Cluster
	own.Namespace = namespace
	return Team{Cluster: &own, Prefix: namespace + ".", replicaSet: t.replicaSet, terminal: t.terminal, kubeconfig: kubeconfig}
}

func (t *Team) grant() hwv1alpha1.Tenant {
	return hwv1alpha1.Tenant{
		Namespace: t.Namespace, Prefix: t.Prefix, Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 10}, Users: &hwv1alpha1.TenantUsers{MaxUsers: 4},
	}
}

func (t *Team) reference() hwv1alpha1.ReplicaSetReference {
	return hwv1alpha1.ReplicaSetReference{Namespace: t.replicaSet.Namespace, Name: t.replicaSet.Name}
}

// NewTopic returns a Topic of the team with 3 replicas. name includes the prefix.
func (t *Team) NewTopic(name string, partitions int32) *hwv1alpha1.Topic {
	return &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Namespace: t.Namespace, Name: name},
		Spec:       hwv1alpha1.TopicSpec{ReplicaSetRef: t.reference(), Partitions: partitions, ReplicationFactor: new(int32(3))},
	}
}

// NewUser returns a User of the team with a password. A tenant's may read and write its topics, and do everything with its
// groups. The administrator's has no ACLs. name includes the prefix.
func (t *Team) NewUser(name string) *hwv1alpha1.User {
	u := &hwv1alpha1.User{
		ObjectMeta: metav1.ObjectMeta{Namespace: t.Namespace, Name: name},
		Spec:       hwv1alpha1.UserSpec{ReplicaSetRef: t.reference(), Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserPassword}},
	}
	allow := func(kind hwv1alpha1.ACLResourceType, operations ...hwv1alpha1.ACLOperation) hwv1alpha1.ACLRule {
		return hwv1alpha1.ACLRule{Resource: hwv1alpha1.ACLResource{Type: kind, Name: t.Prefix, PatternType: hwv1alpha1.PatternPrefixed}, Operations: operations}
	}
	if t.Prefix != "" {
		u.Spec.ACLs = []hwv1alpha1.ACLRule{
			allow(hwv1alpha1.ResourceTopic, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite), allow(hwv1alpha1.ResourceGroup, hwv1alpha1.OperationAll),
		}
	}
	return u
}

// Create creates a Topic or a User, and waits until it is Ready. A broker may apply it a moment later.
func (t *Team) Create(ctx context.Context, object client.Object) {
	GinkgoHelper()
	Expect(t.Client.Create(ctx, object)).To(Succeed())
	Expect(t.Local.WaitFor(ctx, object, HaveTrue(hwv1alpha1.TopicReady))).To(Succeed())
}

// Command returns a shell script that runs with the team's kubeconfig, and with kubectl and the plugin in PATH.
func (t *Team) Command(ctx context.Context, script string) *exec.Cmd {
	cmd := t.terminal.Command(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Env = append(cmd.Env, "KUBECONFIG="+t.kubeconfig)
	return cmd
}

// Script returns the Transcript of a Command, which ExitWith matches. Its signature suits Eventually with WithArguments.
func (t *Team) Script(ctx context.Context, script string) string {
	GinkgoHelper()
	return Transcript(t.Command(ctx, script))
}

// Plugin is Script for the arguments of kubectl highwater.
func (t *Team) Plugin(ctx context.Context, arguments string) string {
	GinkgoHelper()
	return t.Script(ctx, "kubectl-highwater "+arguments)
}

// PluginJSON runs kubectl highwater with -o json, and decodes its standard output whatever the exit code is.
func PluginJSON[T any](ctx context.Context, t *Team, arguments string) (report T) {
	GinkgoHelper()
	cmd, stderr := t.Command(ctx, "kubectl-highwater "+arguments+" -o json"), &strings.Builder{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	Expect(json.Unmarshal(out, &report)).To(Succeed(), "%s: %v\n%s%s", arguments, err, out, stderr)
	return report
}
