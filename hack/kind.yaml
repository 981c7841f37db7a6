# The cluster that make deploy-kind creates.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
kubeadmConfigPatches:
# The plugin is on as on OpenShift. Without an apiVersion, kind converts extraArgs for each version of kubeadm.
- |
  kind: ClusterConfiguration
  apiServer:
    extraArgs:
      enable-admission-plugins: NodeRestriction,OwnerReferencesPermissionEnforcement
