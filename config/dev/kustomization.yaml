# Everything, for the local cluster and for tests, whose data is disposable.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../prerequisites
- ../operator
