#!/usr/bin/env bash
# volumes.sh: creates $VOLUMES `local` volumes for each node, in folders that outlive pods and nodes, and $VOLUMES more in
# the storage class `shared`, which any node can mount, like network storage. The specs that change the storage class
# have their own pair, `migration-source` and `migration-target`.
#
# local and not hostPath: the kubelet applies a pod's fsGroup to the first and ignores it on the second. The folders
# belong to root and to nobody else, so that a pod without fsGroup can't write to one. There is no provisioner: a
# claim waits for its pod, and the scheduler takes a free volume of the node that it picks.
set -euo pipefail
. "$(dirname "$0")/settings.sh"

storage_class() { # NAME IS-DEFAULT
  cat <<Y
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: $1
  annotations: {storageclass.kubernetes.io/is-default-class: "$2"}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
Y
}

volumes() { # PREFIX CLASS NODE...
  local prefix=$1 class=$2 nodes i folder
  shift 2
  nodes=$(IFS=,; echo "$*")
  for i in $(seq -w 1 "$VOLUMES"); do
    folder=$STATE/volumes/$prefix/$i
    mkdir -p "$folder"
    chmod 0750 "$folder"
    cat <<Y
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $prefix-$i}
spec:
  capacity: {storage: 100Gi} # nominal; enough for the production sample
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  storageClassName: $class
  local: {path: $folder}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$nodes]}]
Y
  done
}

{
  storage_class local true
  for node in "${NODES[@]}"; do volumes "$node" local "$node"; done
  storage_class shared false
  volumes shared shared "${NODES[@]}"
  storage_class migration-source false
  for node in "${NODES[@]}"; do volumes "source-$node" migration-source "$node"; done
  storage_class migration-target false
  volumes target migration-target "${NODES[@]}"
} | kubectl apply --server-side -f - >/dev/null
