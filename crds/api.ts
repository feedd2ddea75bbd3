/** The API groups, kinds and field manager, and the Kubernetes syntax of names and labels. */

/** The group of the game workloads, shared with the BCS operators. */
export const API_GROUP = 'tkex.tencent.com';
export const API_VERSION_NAME = 'v1alpha1';
export const API_VERSION = `${API_GROUP}/${API_VERSION_NAME}` as const;

/** The controller's field manager. Other Holdfast components use their own. */
export const FIELD_MANAGER = 'holdfast';

export const GAME_DEPLOYMENT = {
  kind: 'GameDeployment',
  plural: 'gamedeployments',
  singular: 'gamedeployment',
} as const;
export const GAME_STATEFUL_SET = {
  kind: 'GameStatefulSet',
  plural: 'gamestatefulsets',
  singular: 'gamestatefulset',
} as const;
export const HOOK_TEMPLATE = { kind: 'HookTemplate', plural: 'hooktemplates', singular: 'hooktemplate' } as const;
export const HOOK_RUN = { kind: 'HookRun', plural: 'hookruns', singular: 'hookrun' } as const;
export const IMAGE_LOADER = { kind: 'ImageLoader', plural: 'imageloaders', singular: 'imageloader' } as const;

export const COMPUTE_GROUP = 'compute.holdfast.dev';
export const COMPUTE_API_VERSION = `${COMPUTE_GROUP}/${API_VERSION_NAME}` as const;
export const COMPUTE_NODE = { kind: 'ComputeNode', plural: 'computenodes', singular: 'computenode' } as const;
export const COMPUTE_NODE_BACKUP = {
  kind: 'ComputeNodeBackup',
  plural: 'computenodebackups',
  singular: 'computenodebackup',
} as const;
export const COMPUTE_BACKUP_REPOSITORY = {
  kind: 'ComputeBackupRepository',
  plural: 'computebackuprepositories',
  singular: 'computebackuprepository',
} as const;
export const COMPUTE_BACKUP_SCHEDULE = {
  kind: 'ComputeBackupSchedule',
  plural: 'computebackupschedules',
  singular: 'computebackupschedule',
} as const;
export const COMPUTE_DISK = { kind: 'ComputeDisk', plural: 'computedisks', singular: 'computedisk' } as const;
export const COMPUTE_CLUSTER = {
  kind: 'ComputeCluster',
  plural: 'computeclusters',
  singular: 'computecluster',
} as const;

export const GATEWAY_GROUP = 'gateway.networking.k8s.io';

export const HOLDFAST_GROUP = 'holdfast.dev';
export const HOLDFAST_API_VERSION = `${HOLDFAST_GROUP}/${API_VERSION_NAME}` as const;
export const COMMAND = { kind: 'Command', plural: 'commands', singular: 'command' } as const;
export const RELEASE = { kind: 'Release', plural: 'releases', singular: 'release' } as const;
export const AUDIT_RECORD = { kind: 'AuditRecord', plural: 'auditrecords', singular: 'auditrecord' } as const;
export const NOTIFIER = { kind: 'Notifier', plural: 'notifiers', singular: 'notifier' } as const;
export const PLAYER_GUARD = { kind: 'PlayerGuard', plural: 'playerguards', singular: 'playerguard' } as const;
/** The ValidatingAdmissionPolicy, and its binding, that authorize Commands. */
export const COMMAND_POLICY = 'holdfast-commands';
/** On a pod of a fleet: `free`, `claimed` or `retired`. */
export const STATE_LABEL = 'holdfast.dev/state';
/** On a claimed pod: the ID that its claimant chose. */
export const CLAIM_LABEL = 'holdfast.dev/claim';
/** On a claimed pod: the time of the claim by the claimant's clock, in RFC 3339. */
export const CLAIMED_AT_ANNOTATION = 'holdfast.dev/claimed-at';
/** On a claimed pod: what its claimant has to tell the server, such as the map. */
export const CLAIM_DATA_ANNOTATION = 'holdfast.dev/claim-data';
/** Holds a roster of 100 players. Each update of the pod sends the data again, to etcd and to every watcher of pods. */
export const MAX_CLAIM_DATA_BYTES = 16_384;
/** On a claimed pod that has been joined: the IDs of its claim and its latest joins that are not released, with spaces between. */
export const JOINS_ANNOTATION = 'holdfast.dev/joins';
/** On a claimed pod: the results of its recent joins, and the metadata that its game has yet to get, as JSON. */
export const ALLOCATION_LOG_ANNOTATION = 'holdfast.dev/allocation-log';
/** On a pod of a fleet: its counters and lists, as JSON. */
export const VALUES_ANNOTATION = 'holdfast.dev/values';
export const MAX_VALUES_BYTES = 65_536;
export const MAX_LIST_CAPACITY = 1_000;
export const DEFAULT_CAPACITY = 1_000;
/** Of the Agones list that shows a pod's claims. */
export const DEFAULT_LIST_NAME = 'matches';
/** The value of `CLAIM_LABEL` on a pod whose claims are in keys with `SHARED_CLAIM_PREFIX`. */
export const SHARED_CLAIM = 'holdfast.shared';
/** With a claim's ID, a label and an annotation of a shared pod. The annotation has the time, and after a space any data. */
export const SHARED_CLAIM_PREFIX = 'claims.holdfast.dev/';
/** For all such annotations of a pod. Kubernetes allows four times as much for all annotations. */
export const MAX_SHARED_CLAIM_BYTES = 65_536;
export const MAX_CLAIMS_PER_POD = 200;
/** On a pod of a fleet with `claimsPerPod`, while it takes claims: how many it may hold. A pod with this label takes no join. */
export const OPEN_LABEL = 'holdfast.dev/open';
/** "true" on a claimed pod whose revision is no longer wanted. */
export const OUTDATED_LABEL = 'holdfast.dev/outdated';
/** "true" on a claimed pod whose revision was aborted or superseded. Only a request that names the server may join it. */
export const CLOSED_LABEL = 'holdfast.dev/closed';
/** On a free or claimed pod of a fleet's canary: its revision's share of the new matches, as a percentage or a number of pods. */
export const SHARE_ANNOTATION = 'holdfast.dev/canary-share';
/** Beside the share, until the canary has started a match with it. An idle canary then gets the next match. */
export const FIRST_MATCH_ANNOTATION = 'holdfast.dev/awaits-first-match';
/** The ServiceAccount of pods with `fleet.agonesSdk`, its ClusterRole, and the admission policy that limits it. */
export const AGONES_SDK_ACCOUNT = 'holdfast-agones-sdk';
/** Custom verbs on pods. They grant nothing, and tell the policies whose `patch` to limit: a claimant's, and a sidecar's. */
export const CLAIM_VERB = 'claim';
export const SIDECAR_VERB = 'agones-sdk';
/** The sidecar's patches have it. */
export const SIDECAR_FIELD_MANAGER = 'holdfast-agones-sdk';
/** Of the labels and annotations that a game sets through the Agones SDK. */
export const AGONES_SDK_PREFIX = 'agones.dev/sdk-';
/** With the pod's UID, the IDs of the claims that a game makes on its own pod. */
export const OWN_CLAIM_PREFIXES = { allocated: 'allocated.', reserved: 'reserved.' } as const;
/** On a pod with the Agones SDK whose helpers have exited with code 0: `True` or `False`, since when, and their names, with spaces between. */
export const READY_ANNOTATION = 'holdfast.dev/ready';
/** On a pod that its own sidecar has retired: `shutdown` or `unhealthy`. */
export const RETIRED_BY_ANNOTATION = 'holdfast.dev/retired-by';
/** "true" on a free or claimed pod whose node is cordoned or about to be removed. Claimants take such a pod last. */
export const LEAVING_LABEL = 'holdfast.dev/leaving';
/** What a pod's game has last said about its players. See `PlayerState`. */
export const PLAYERS_LABEL = 'holdfast.dev/players';
/** When the game began or ceased to answer. */
export const PLAYERS_SINCE_ANNOTATION = 'holdfast.dev/players-since';
/** The answer behind the label, and the processes that gave it. See core/pods/player-state.ts. */
export const ANSWER_ANNOTATION = 'holdfast.dev/answer';
/** On a pod: the names of its template's containers and native sidecars, separated by commas. */
export const TEMPLATE_CONTAINERS_ANNOTATION = 'holdfast.dev/template-containers';
/** On a pod: the default container that its template names. Istio sets kubectl's annotation on every pod. */
export const TEMPLATE_DEFAULT_CONTAINER_ANNOTATION = 'holdfast.dev/template-default-container';
/** On a HookRun: when its pod began to wait for the stop. `spec.players.maxWaitSeconds` counts from then. */
export const WAITING_SINCE_ANNOTATION = 'holdfast.dev/waiting-since';
/** On a pod with `leaveServices` or `maxWaitSeconds`: about when its eviction was last refused. */
export const EVICTION_REFUSED_ANNOTATION = 'holdfast.dev/eviction-refused-at';
/** On such a pod: when the first of a series of drains was refused, and about when the last one was, as `<first>/<last>`. */
export const DRAINS_ANNOTATION = 'holdfast.dev/drains';
/** On a pod: the last announcement of `spec.players.countdown`, as `<deadline in epoch seconds>-<seconds before>`. */
export const COUNTDOWN_ANNOTATION = 'holdfast.dev/countdown';
/** On a ControllerRevision: the query of `spec.players` that its pods have last answered, as JSON. */
export const PLAYERS_QUERY_ANNOTATION = 'holdfast.dev/players-query';
/** On a pod, and on the HookRuns of its removal: the name of its PlayerGuard. The webhooks select pods by it. */
export const GUARD_LABEL = 'holdfast.dev/guard';
/** "true" on a pod whose game workload has players, a fleet or a pre-delete hook. The deletion webhook selects pods by it. */
export const PROTECTED_LABEL = 'holdfast.dev/protected';
/** On a game workload, a PlayerGuard or a HookTemplate: its deletion waits for the servers that need it. */
export const SERVERS_FINALIZER = 'holdfast.dev/wait-for-servers';
/** On a pod, with its own UID: the leader is to delete it as soon as it may stop. `holdfast restart --pod` writes it. */
export const RESTART_REQUESTED_ANNOTATION = 'holdfast.dev/restart-requested';
/** On a pod or a game workload: who has asked for its stop, and why. */
export const STOP_REQUEST_ANNOTATION = 'holdfast.dev/stop-request';
/** "true" on a server that is in use. A PodDisruptionBudget selects it, so that preemption takes other pods first. */
export const HELD_LABEL = 'holdfast.dev/held';
export const IN_USE_BUDGET = 'holdfast-in-use';
/** On a server that must have a world to itself: "true", or "leaving" once its workload has given it up. */
export const SHARED_VOLUME_LABEL = 'holdfast.dev/shared-volume';
/** Beside that label: the worlds on which no other workload may start the same game. See core/pods/world-lock.ts. */
export const LOCKED_WORLDS_ANNOTATION = 'holdfast.dev/locked-worlds';
/** "true" on a pod template whose volumes another workload with the same image writes to on purpose. */
export const SHARES_WORLDS_ANNOTATION = 'holdfast.dev/shares-worlds';
/** On a guarded pod, and as a label on a ReplicaSet. A change ends the backoff of the controller whose request was refused. */
export const WAKE_ANNOTATION = 'holdfast.dev/wake';
/** On a HookRun of a guarded pod: who wants the pod gone. See `Requester`. */
export const REQUESTER_ANNOTATION = 'holdfast.dev/requester';
/** The ID of the claim that Holdfast itself holds on a fleet's server, while that may have players whom no matchmaker sent. */
export const PLAYERS_CLAIM = 'holdfast.players';
/** On a pod: the annotations for node autoscalers that Holdfast maintains, as JSON, with the values that a claim gives them. */
export const AUTOSCALER_ANNOTATIONS = 'holdfast.dev/autoscaler-annotations';
/** The ValidatingAdmissionPolicy, and its binding, that check claims. */
export const CLAIM_POLICY = 'holdfast-claims';

/** The ValidatingAdmissionPolicy, and its binding, that warn of unknown fields in templates. */
export const TEMPLATE_FIELDS_POLICY = 'holdfast-template-fields';
/** The ClusterRole for the account that a Release uses in another cluster. */
export const RELEASE_MEMBER_ROLE = 'holdfast-release-member';

const NAME = '[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?';
const DNS_LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const DNS_NAME = `${DNS_LABEL}([.]${DNS_LABEL})*`;

/** These patterns are valid in both JavaScript and CEL. */
export const DNS_NAME_PATTERN = `^${DNS_NAME}$`;
/** Does not limit the length of the prefix. Check it against `MAX_DNS_NAME` separately. */
export const LABEL_KEY_PATTERN = `^(${DNS_NAME}/)?${NAME}$`;
export const LABEL_VALUE_PATTERN = `^(${NAME})?$`;
export const MAX_DNS_NAME = 253;

/** Holds the canary steps of an apps/v1 Deployment. */
export const CANARY_ANNOTATION = 'holdfast.dev/canary';
/** The ValidatingAdmissionPolicy, and its binding, that keep the native controller from rolling out an opted-in Deployment. */
export const REPLICA_SET_POLICY = 'holdfast-replica-sets';
/** Warns of a first canary step that updates most pods. */
export const CANARY_POLICY = 'holdfast-canary-steps';
/** Warns of a canary annotation that has no effect. */
export const CANARY_ANNOTATION_POLICY = 'holdfast-canary-annotation';

/** On a CRD: the version of Holdfast that defined it. */
export const VERSION_ANNOTATION = 'app.kubernetes.io/version';

/** The Lease that elects the leader among the controllers. */
export const LEASE_NAME = 'holdfast';
/** The holder sets it while it cannot reach Temporal, so that a replica that can takes over. */
export const WITHOUT_TEMPORAL_ANNOTATION = 'holdfast.dev/without-temporal';
/** A `TemporalCause`, for `holdfast doctor`, whose user may have no route to Temporal. Every user can read it, so it has no error text. */
export const TEMPORAL_PROBLEM_ANNOTATION = 'holdfast.dev/temporal-problem';
export type TemporalCause = 'Database' | 'OtherCluster';
/** For `holdfast doctor`: the seconds by which the holder's node is ahead of the API server. Absent if they agree. */
export const CLOCK_AHEAD_ANNOTATION = 'holdfast.dev/clock-ahead-seconds';
/** The holder's version. A released Lease keeps it. */
export const LEADER_VERSION_ANNOTATION = 'holdfast.dev/leader-version';
/** The objects whose statuses miss something. `core/outcome/stale-statuses.ts` has the format. */
export const STALE_STATUSES_ANNOTATION = 'holdfast.dev/doubts';
/** Only with `--namespaces`. `core/installation/confinement.ts` has the format. */
export const SERVED_ANNOTATION = 'holdfast.dev/served';
/** The Lease in each namespace that has the next two annotations. */
export const PLAYERS_LEASE = 'holdfast-players';
/** The players of each workload. `core/outcome/player-totals.ts` has the format. */
export const PLAYER_TOTALS_ANNOTATION = 'holdfast.dev/player-totals';
/** The players of each occupied server, in the same file's format. */
export const SERVER_PLAYERS_ANNOTATION = 'holdfast.dev/server-players';
/** The hash of the pod template of the last holder, if the chart runs it. */
export const LEADER_POD_REVISION_ANNOTATION = 'holdfast.dev/leader-pod-revision';

export const COMPONENT_LABEL = 'app.kubernetes.io/component';
/** Selects the chart's pods of one component. */
export const podSelectorOf = (component: string): string =>
  `app.kubernetes.io/name=holdfast,${COMPONENT_LABEL}=${component}`;

export const EVICTION_WEBHOOK = 'game-pod-eviction.holdfast.dev';
/** On the webhook configuration: the name of the Secret, if the chart generates the certificate. */
export const CERTIFICATE_SECRET_ANNOTATION = 'holdfast.dev/certificate-secret';

/** The most pods that Kubernetes supports in one cluster (docs/reference/workloads.md#size-limits). */
export const MAX_REPLICAS = 150_000;
/** Lists of ordinals are part of the status and of workflow payloads. */
export const MAX_ORDINALS = 256;

/** Limits of the lists of snapshots in a ComputeBackupRepository's status. A pod's report holds fewer. */
export const MAX_SHORT_IDS = 4096;
export const MAX_UNREADABLE = 1024;

/** The number of periods in the history of a VM's disks. */
export const MAX_LINEAGE = 16;

/** How many removed SSH keys the status of a VM remembers. */
export const MAX_REMOVED_SSH_KEYS = 128;
export const MAX_SPENT_DISKS = 8;

/** In `spec.players.headers`. An admission policy has one check for each. */
export const MAX_PLAYER_HEADERS = 4;

/** How many servers the status of a PlayerGuard lists. */
export const MAX_GUARD_SERVERS = 100;

/** The length of a game workload's `status.previousRevisions`. */
export const MAX_PREVIOUS_REVISIONS = 100;

/** On a ComputeNodeBackup that keeps new pods off its claim: `all`, or by their revision `only` or `except`. */
export const LOCK_LABEL = `${COMPUTE_GROUP}/lock`;
/** The repository of `backupOnStop`, on a server's pod. The pod has a finalizer of the same name. */
export const BACKUP_ON_STOP = 'holdfast.dev/backup-on-stop';
/** A backup records no more of its claim's labels. */
export const MAX_CLAIM_LABELS = 64;

/** Of the hook commands for single pods, the oldest are dropped. A command applies only to earlier hook runs and is acted on soon. */
export const MAX_POD_COMMANDS = 100;

/** In `spec.config`. The slots of implicit ConfigMaps begin here, and pods have them in the names of their copies. */
export const MAX_CONFIG_MAPS = 16;
export const MAX_IMPLICIT_CONFIG_MAPS = 64;
