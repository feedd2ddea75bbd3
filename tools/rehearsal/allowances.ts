/**
 * What each event may cost, and why. Anything else fails the event, with one exception: the matches, players, requests,
 * writes and disks that were on a node when it died (`Ledger.wasOnDeadNode`).
 *
 * A limit is the sum of the steps that the design needs. If a run exceeds one, find the step that was slow or is missing here.
 */
import { SESSION_MS } from './load.ts';

export type Help =
  | 'force a revert'
  | 'migrate db'
  | 'migrate archive'
  | 'recover db'
  | 'recreate archive'
  | 'repeat a drain'
  | 'stop a frozen server';

export interface Limit {
  atMost: number;
  reason: string;
}

export interface Allowance {
  /** In seconds, for each of these shards. The others may not be down at all. */
  shardDowntime?: Limit & { shards: 'all' | 'in the test stage' | 'on a removed node' };
  vmReboots?: Limit;
  /** In seconds. */
  vmDowntime?: Limit;
  /** The reason for each kind of help. Each may be given once. */
  help?: Partial<Record<Help, string>>;
}

// Timers of Holdfast, Kubernetes and the manifests, in seconds.

/** The last session ends, and the hook `drain-players` then sees an empty shard twice, 5 s apart. */
const DRAIN_PLAYERS = SESSION_MS / 1000 + 2 * 5;
/** A hook tolerates four errors, 10 s apart, before Holdfast gives up on a crashed server. */
const HOOK_ERRORS = 4 * 10;
/** `kubectl drain` repeats a refused eviction. */
const EVICTION_RETRY = 5;
/** A health check of Temporal fails, and `--outage-after-seconds` pass. */
const OUTAGE_MODE = 5 + 30;
const LEADER_TAKEOVER = 10;
/** Kubernetes' `--node-monitor-grace-period` and `--node-monitor-period`. */
const NODE_NOTICED = 50 + 5;
/** Kubernetes looks for the pods of a deleted node every 20 s, and deletes them 40 s later. */
const POD_GARBAGE_COLLECTION = 20 + 40;
/** A drain tries three live migrations. The test guest queues too few writes to need more than the usual 5 s for any. */
const MIGRATION_PAUSES = 3 * 5;
/** Three readiness probes of a VM's pod. */
const READINESS = 3;
/** The writer replaces a silent connection after 4 s, and its next one can still go to the source. */
const RECONNECTS = 2 * 4;

// Budgets for work that has no timer, in seconds. They assume two cores for all nodes, and an emulated guest.

/** From the deletion of a pod until its replacement serves, with an image pull. */
const POD_START = 30;
const HELM_UPGRADE = 15;
const BOOT = 30;
/** A pod starts, and reads the disk from the bucket. */
const RESTORE = POD_START + 30;

const SHARD_RESTART = DRAIN_PLAYERS + POD_START;

const SHARD_IN_DRAIN: Allowance['shardDowntime'] = {
  shards: 'on a removed node',
  atMost: SHARD_RESTART + EVICTION_RETRY + OUTAGE_MODE + LEADER_TAKEOVER,
  reason: 'the shard restarts once, and the same drain may take Temporal and the leader',
};

const DRAIN: Allowance = {
  shardDowntime: SHARD_IN_DRAIN,
  vmDowntime: {
    atMost: MIGRATION_PAUSES + READINESS + RECONNECTS,
    reason: 'a live migration pauses the guest, and its client must connect to the new pod',
  },
};

/** Running pods and VMs depend neither on Holdfast nor on the servers that it uses. */
const NOTHING: Allowance = {};

export const ALLOWANCES: Readonly<Record<string, Allowance>> = {
  upgrade: NOTHING,
  'good-version': {
    shardDowntime: {
      shards: 'all',
      atMost: SHARD_RESTART,
      reason: 'a shard has one pod, which admits nobody from the start of its hook until it is replaced',
    },
  },
  'bad-version': {
    shardDowntime: {
      shards: 'in the test stage',
      atMost: SHARD_RESTART + HELM_UPGRADE + HOOK_ERRORS + POD_START,
      reason: 'the shard gets the version that crashes, and the revert runs a hook that cannot reach it',
    },
  },
  'bad-config': NOTHING,
  'bad-metrics': NOTHING,
  'frozen-version': {
    help: {
      'stop a frozen server': 'without a probe, a game that hangs looks like one whose players cannot be counted',
    },
  },
  'leader-killed': NOTHING,
  'temporal-away': NOTHING,
  'temporal-moves': NOTHING,
  'database-restored': NOTHING,
  'database-refuses': NOTHING,
  'api-server-restarts': NOTHING,
  'bucket-away': NOTHING,
  'broken-upgrade': NOTHING,
  'node-pool': DRAIN,
  'node-dies': {
    shardDowntime: {
      shards: 'on a removed node',
      atMost: NODE_NOTICED + POD_GARBAGE_COLLECTION + POD_START,
      reason: 'a shard must not run twice, so its replacement waits until Kubernetes has deleted the pod',
    },
    vmReboots: { atMost: 1, reason: 'a backup holds no memory' },
    vmDowntime: {
      atMost: NODE_NOTICED + POD_GARBAGE_COLLECTION + POD_START + RESTORE + BOOT,
      reason: 'the recovery needs Temporal, which may have been on the same node',
    },
    help: {
      'recover db': 'a recovery gives up the writes since the backup, so a person decides',
      'recreate archive': 'it has no backup, and may have been on the same node',
    },
  },
  autoscaler: DRAIN,
};
