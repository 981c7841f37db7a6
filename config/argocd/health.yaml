# Argo CD health checks for Highwater's kinds. This file is a patch for the ConfigMap argocd-cm:
#   kubectl -n argocd patch configmap argocd-cm --type merge --patch-file config/argocd/health.yaml
data:
  resource.customizations.health.replication.highwater.dev_ReplicaSet: &health |
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end

    local function get(name)
      return conditions[name] or {}
    end

    local function health(state, condition)
      return { status = state, message = condition.message or "" }
    end

    if obj.metadata.deletionTimestamp ~= nil then
      return health("Progressing", { message = "the object is being deleted" })
    end
    if status.observedGeneration ~= obj.metadata.generation then
      return health("Progressing", { message = "the operator has not observed this spec yet" })
    end

    local ready, progressing = get("Ready"), get("Progressing")
    if get("Stalled").status == "True" then
      return health("Degraded", get("Stalled"))
    end
    if obj.kind == "Mirror" then
      return health(get("Reconciling").status == "True" and "Progressing" or "Healthy", get("Reconciling"))
    end
    if progressing.reason == "Hibernated" or progressing.reason == "RollPaused" or progressing.reason == "AwaitingMaintenanceWindow" then
      return health("Suspended", progressing)
    end
    if ready.reason == "NoLeader" then
      return health("Degraded", ready)
    end
    if get("MinISRSatisfied").status == "False" then
      return health("Degraded", get("MinISRSatisfied"))
    end
    if get("Reconciling").status == "True" then
      if progressing.status == "True" then
        return health("Progressing", progressing)
      end
      return health("Progressing", get("Accepted").status == "True" and (conditions["Reassigning"] or ready) or conditions["Accepted"] or get("Reconciling"))
    end
    return health(ready.status == "True" and "Healthy" or "Progressing", ready)
  resource.customizations.health.replication.highwater.dev_Topic: *health
  resource.customizations.health.replication.highwater.dev_Partition: *health
  resource.customizations.health.replication.highwater.dev_User: *health
  resource.customizations.health.replication.highwater.dev_Mirror: *health
