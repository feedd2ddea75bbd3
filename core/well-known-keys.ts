/** Well-known labels, annotations and condition names on workloads, pods, revisions and HookRuns. */

/** The readiness gate on the pods of a game workload. Only Holdfast sets its condition. */
export const READINESS_GATE = 'InPlaceUpdateReady';
/** The readiness gate that waits for a game's first answer to `spec.players`. */
export const ANSWER_GATE = 'holdfast.dev/game-answered';
export const OWN_GATES: readonly unknown[] = [READINESS_GATE, ANSWER_GATE];
/** The reason while an in-place update holds the readiness gate False. The message is the target revision. */
export const GATE_CLOSED_REASON = 'StartInPlaceUpdate';
/** The gate's reason if it was closed after the image patch, because the old container was still Ready. */
export const GATE_LATE_REASON = 'RestartPending';
/** The gate's reason while `spec.players.leaveServices` keeps it False. */
export const GATE_WAITING_REASON = 'WaitingForPlayers';
/** `"true"` on a pod that got no readiness gate because its workload had no in-place settings. */
export const GATE_OMITTED_ANNOTATION = 'holdfast.dev/without-readiness-gate';

export const REVISION_LABEL = 'controller-revision-hash';
export const INSTANCE_ID_LABEL = 'tkex.bkbcs.tencent.com/gamedeployment-instance-id';
/** On an EndpointSlice. */
export const SERVICE_NAME_LABEL = 'kubernetes.io/service-name';
/** On a fleet's pod, with its name. */
export const GAME_SERVER_LABEL = 'agones.dev/gameserver';
/** Identity of a GameStatefulSet's pod. */
export const POD_NAME_LABEL = 'gamestatefulset.kubernetes.io/pod-name';
export const POD_ORDINAL_LABEL = 'gamestatefulset.kubernetes.io/pod-ordinal';
/** The same values, under the keys of a StatefulSet. */
export const STANDARD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';
export const STANDARD_INDEX_LABEL = 'apps.kubernetes.io/pod-index';
/** `"true"` on a GameDeployment gives its pods unique indexes from the JSON range in INDEX_RANGE_ANNOTATION. */
export const INDEX_ON_ANNOTATION = 'tkex.bkbcs.tencent.com/gamedeployment-index-on';
export const INDEX_RANGE_ANNOTATION = 'tkex.bkbcs.tencent.com/gamedeployment-index-range';
/** On a pod: its index. */
export const INDEX_ID_ANNOTATION = 'tkex.bkbcs.tencent.com/gamedeployment-index-id';
/** `"true"` on a surge pod created when no index was free. A pod with an index replaces it later. */
export const UNNUMBERED_ANNOTATION = 'holdfast.dev/without-index';
export const REVISION_HASH_LABEL = 'controller.kubernetes.io/hash';

/** The manifest of the last client-side `kubectl apply`, as JSON. */
export const LAST_APPLIED_ANNOTATION = 'kubectl.kubernetes.io/last-applied-configuration';
/** On a workload: why its template was changed. It is copied to the revision of that template. */
export const CHANGE_CAUSE_ANNOTATION = 'kubernetes.io/change-cause';
/** A separate field manager attributes a command's writes to the user instead of the controller. */
export const CLI_FIELD_MANAGER = 'holdfast-cli';
export const HELM_RELEASE_ANNOTATION = 'meta.helm.sh/release-name';

export const IN_PLACE_STATE_ANNOTATION = 'inplace-update-state';
export const IN_PLACE_GRACE_ANNOTATION = 'inplace-update-grace';
export const HOT_PATCH_STATE_ANNOTATION = 'hotpatch-update-state';
/** `"true"` makes a kubelet with hot patch support replace images without a restart. */
export const HOT_PATCH_ANNOTATION = 'io.kubernetes.hotpatch.container';
export const POD_DELETING_ANNOTATION = 'io.tencent.bcs.dev/game-pod-deleting';
export const POD_DELETION_COST_ANNOTATION = 'controller.kubernetes.io/pod-deletion-cost';
export const NODE_DELETION_COST_ANNOTATION = 'io.tencent.bcs.dev/node-deletion-cost';
export const ZONE_LABEL = 'topology.kubernetes.io/zone';
export const HOSTNAME_LABEL = 'kubernetes.io/hostname';
/** `"true"` on a pod allows force deletion if its node is unreachable. */
export const NODE_LOST_ANNOTATION = 'pod.gamestatefulset.bkbcs.tencent.com/node-lost-force-delete';
export const COST_SORT_METHOD_ANNOTATION = 'io.tencent.bcs.dev/pod-deletion-cost-sort-method';

/** The controller uses these keys to identify and update pods, so no hook may write them. */
export const RESERVED_POD_KEYS: ReadonlySet<string> = new Set([
  ...[REVISION_LABEL, REVISION_HASH_LABEL, INSTANCE_ID_LABEL, POD_NAME_LABEL, POD_ORDINAL_LABEL, INDEX_ID_ANNOTATION],
  ...[IN_PLACE_STATE_ANNOTATION, IN_PLACE_GRACE_ANNOTATION, HOT_PATCH_STATE_ANNOTATION],
]);

/** The pod's mark, which records the move chosen for it. The value is a `Mark` as JSON. */
export const MOVE_ANNOTATION = 'holdfast.dev/move';
/** On a pod that was updated in place and whose post-update hook is pending: a `Mark` as JSON (docs/adr/0016). */
export const UPDATED_ANNOTATION = 'holdfast.dev/updated';
/**
 * Written to advance a pod's resourceVersion, so that a delayed duplicate of an earlier write fails with a conflict.
 * See docs/write-protocol.md.
 */
export const FENCE_ANNOTATION = 'holdfast.dev/fence';
/** `<updateRevision>/<step>`: resumes the pause of that step, once. */
export const RESUME_ANNOTATION = 'holdfast.dev/resume';
/** On a workload or VM: the name of the Release that admits its updates. On a Command: the Release that sent it. */
export const RELEASE_LABEL = 'holdfast.dev/release';
/** On a member of a Release: the version that its spec belongs to. */
export const MEMBER_VERSION_ANNOTATION = 'holdfast.dev/version';
/** `"true"` stops all moves, including pod replacement. */
export const SUSPEND_ANNOTATION = 'holdfast.dev/suspend';
/** `"true"` makes the controller set `spec.updateStrategy.paused` when a rollout pauses. */
export const WRITE_PAUSED_ANNOTATION = 'holdfast.dev/write-paused';
/** Identifies the pause for which the controller set `paused`: `<updateRevision>/<step>/<start in epoch ms>`. */
export const PAUSED_AT_ANNOTATION = 'holdfast.dev/paused-at';
/** On a ControllerRevision: the summary of its finished rollout. */
export const ROLLOUT_SUMMARY_ANNOTATION = 'holdfast.dev/rollout';
export const EARLIER_ROLLOUTS_ANNOTATION = 'holdfast.dev/earlier-rollouts';
/** On a ControllerRevision: its workload's kind. Prevents adoption by a same-named workload of the other kind. */
export const REVISION_KIND_ANNOTATION = 'holdfast.dev/kind';

export const HOOK_RUN_TYPE_LABEL = 'hookrun-type';
export const WORKLOAD_REVISION_LABEL = 'workload-revision';
export const INSTANCE_LABEL = 'instance-id';
export const CANARY_STEP_LABEL = 'canary-step-index';
/** `"true"` on the HookRun of a background hook, which has the type `canary-step` but no step index. */
export const BACKGROUND_HOOK_LABEL = 'holdfast.dev/background';
export const POD_UID_LABEL = 'holdfast.dev/pod-uid';
export const ATTEMPT_LABEL = 'holdfast.dev/attempt';

/** On an event: its message without the list of ways to continue. */
export const SUMMARY_ANNOTATION = 'holdfast.dev/summary';
/** On a `MigrationFailed` event: the reason of the migration. */
export const MIGRATION_REASON_ANNOTATION = 'holdfast.dev/migration-reason';
/** On a recorded template, and so on its pods: they have the sidecar of the Agones SDK. Holds `fleet.agonesHealth` as JSON. */
export const AGONES_SDK_ANNOTATION = 'holdfast.dev/agones-sdk';
/** In the same places: `fleet.counters` and `fleet.lists` as JSON. */
export const DECLARED_VALUES_ANNOTATION = 'holdfast.dev/declared-values';

export const CORDON_TAINT = 'node.kubernetes.io/unschedulable';
export const SAFE_TO_EVICT_ANNOTATION = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
export const DO_NOT_DISRUPT_ANNOTATION = 'karpenter.sh/do-not-disrupt';
export const CLUSTER_AUTOSCALER_TAINT = 'ToBeDeletedByClusterAutoscaler';
export const KARPENTER_TAINT = 'karpenter.sh/disrupted';
/** Karpenter and the Cluster Autoscaler set these, without a cordon, on a node that they drain to delete or reboot it. */
export const REMOVAL_TAINTS: readonly string[] = [
  KARPENTER_TAINT,
  'karpenter.sh/disruption',
  'karpenter.sh/rebooting',
  CLUSTER_AUTOSCALER_TAINT,
];
/** AKS sets this on each of its nodes. */
export const AKS_NODE_LABEL = 'kubernetes.azure.com/cluster';

/** On a game workload: the ConfigMaps that belong to no revision, separated by commas, or `*`. */
export const LIVE_CONFIG_MAPS_ANNOTATION = 'holdfast.dev/live-config-maps';
