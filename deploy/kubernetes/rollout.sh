#!/bin/sh
# Replaces the pods that run an outdated template, one at a time. Run it after 'kubectl apply'.
#
#     rollout.sh [KUBECTL FLAGS, such as -n storage]
#
# It evicts the pods instead of deleting them. The PodDisruptionBudget refuses an eviction
# while another peer is not ready, so a rollout never takes a second voter away.
# Pods that are not ready are replaced at once. It fails if no pod is replaced for ROLLOUT_TIMEOUT seconds.
# It is safe to interrupt and to run again.
set -eu
name=holdfast
timeout=${ROLLOUT_TIMEOUT:-3600} # as long as the startup probe allows
waited=0 last=

# Without the budget, Kubernetes would accept all evictions at once.
budget=$(kubectl "$@" get poddisruptionbudget $name -o 'jsonpath={.spec.maxUnavailable}')
if [ "$budget" != 1 ]; then
    echo "the PodDisruptionBudget $name must have maxUnavailable: 1; apply holdfast.yaml" >&2
    exit 1
fi

while :; do
    status=$(kubectl "$@" get statefulset $name -o 'jsonpath={.metadata.namespace}:{.metadata.generation}:{.status.observedGeneration}:{.status.updateRevision}:{.spec.replicas}:{.status.updatedReplicas}:{.status.readyReplicas}')
    IFS=: read -r namespace generation observed revision replicas updated ready <<END
$status
END
    if [ "$generation" = "$observed" ]; then
        outdated=$(kubectl "$@" get pods -l "app.kubernetes.io/name=$name,controller-revision-hash,controller-revision-hash!=$revision" -o 'jsonpath={.items[*].metadata.name}')
        echo "${updated:-0} of $replicas pods are updated, ${ready:-0} ready"
        if [ -z "$outdated" ] && [ "${updated:-0}" = "$replicas" ] && [ "${ready:-0}" = "$replicas" ]; then
            # Pods without a leader count as ready if none has one.
            answer=$(kubectl "$@" exec $name-0 -- cluster-service health ready 2>&1) && exit 0
            case $answer in
            *Forbidden* | *NotFound*) echo "could not check that the cluster has a leader: $answer" >&2 && exit 0 ;;
            *) echo "$answer" ;;
            esac
        fi
        for pod in $outdated; do
            if answer=$(printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"}}' "$pod" |
                kubectl "$@" create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - 2>&1); then
                echo "replacing $pod"
                continue
            fi
            case $answer in
            *TooManyRequests* | *"disruption budget"* | *NotFound*) ;;
            *) echo "$answer" >&2 && exit 1 ;;
            esac
        done
    fi
    if [ "${updated:-0}" != "$last" ]; then
        last=${updated:-0} waited=0
    elif [ "$waited" -ge "$timeout" ]; then
        echo "no progress for $timeout s: read the logs of the pods that are not ready, correct and apply holdfast.yaml, and run this again" >&2
        exit 1
    fi
    sleep 5
    waited=$((waited + 5))
done
