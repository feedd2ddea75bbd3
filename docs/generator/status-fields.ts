/** How much the reference says about a status. By default it describes the top-level fields, and names their subfields. */

export interface StatusOptions {
  /** By parent: the fields that only Holdfast reads. Top-level ones are named, and the others left out. */
  internal?: Record<string, string[]>;
  /** By parent: the subfields that users or scripts read, and whose names do not say enough. */
  described?: Record<string, string[]>;
}

export const STATUS_OPTIONS: Readonly<Record<string, StatusOptions>> = {
  Command: { internal: { status: ['targetUid', 'deliveries'] } },
  ComputeBackupRepository: {
    internal: {
      status: [
        'repositoryId',
        'listedGeneration',
        'hasMore',
        'verifyRequest',
        'checkedSuspects',
        'retentionHash',
        'hasUnreportedRetention',
        'maintenanceDueAt',
        'staleLock',
      ],
      'status.failures': ['request'],
      'status.task': [
        'id',
        'isExclusive',
        'removesData',
        'generation',
        'clusterUid',
        'request',
        'retentionHash',
        'suspects',
      ],
    },
  },
  ComputeBackupSchedule: { internal: { status: ['lastRetryAt'] } },
  ComputeNode: {
    internal: {
      status: ['lastCommand', 'configDriveSha256', 'nextPlacement', 'proposedPlacement', 'activeCopy', 'failedNodes'],
      'status.refusedChange': ['sequence'],
      'status.sshKeys': ['recovery', 'removed', 'revision'],
      'status.power': ['mode', 'gracePeriodSeconds', 'specState', 'specRestartId', 'lastCommandAt'],
      'status.placement': ['clusterUid', 'adoptedBy', 'owner', 'state', 'placedAt', 'machine'],
      'status.migration': [
        'strategy',
        'requestedNode',
        'targetInstanceId',
        'targetKey',
        'peer',
        'standby',
        'power',
        'removedDisk',
        'isForced',
        'lastCommandAt',
      ],
      'status.restore': ['id', 'source', 'files', 'lineage', 'userDataFor', 'disks', 'task'],
      'status.recovery': ['lastCommandAt', 'previous', 'isPreviousUnused', 'powerSequence', 'earlierBoots', 'rootCopy'],
    },
    described: {
      'status.lastInterruption': ['reason'],
      'status.sshKeys': ['users'],
      'status.power': ['sequence', 'observedSequence'],
      'status.migration': ['mode', 'phase', 'progress'],
      'status.recovery': ['cause', 'phase'],
    },
  },
  ComputeNodeBackup: {
    internal: {
      status: ['computeNodeUid', 'damageFoundAt', 'clusterUid', 'isDiskMissing', 'checksum', 'isDamaged', 'transfer'],
    },
    described: { 'status.source': ['skippedDataDisks'] },
  },
  GameDeployment: {
    internal: {
      status: ['createdInFull', 'collisionCount', 'currentStepHash', 'consumedResume', 'sequences'],
      'status.release': ['withdrawn', 'deletionTime'],
      'status.canary': ['pauseStartTime'],
      'status.config': ['specHash'],
    },
    described: {
      'status.release': ['gate'],
      'status.pauseConditions': ['reason'],
      'status.waiting': ['forceCommands'],
      'status.canary': ['revision'],
      'status.fleet': ['reserved'],
    },
  },
  HookRun: { described: { 'status.metricResults': ['measurements', 'query', 'count'] } },
  Notifier: { internal: { status: ['handledUntil'] } },
  PlayerGuard: { described: { 'status.servers': ['state', 'waiting'] } },
  Release: {
    internal: {
      status: [
        'outages',
        'retrying',
        'resuming',
        'hookRuns',
        'lastCommand',
        'lastCommandTime',
        'admitted',
        'fastRollback',
      ],
      'status.abort': ['delivered'],
      'status.stages': ['superseded', 'images', 'untestedImages', 'interrupted'],
      'status.revisions': ['reverted', 'earlier'],
    },
    described: { 'status.stages': ['phase', 'updated', 'failed'], 'status.history': ['outcome'] },
  },
};
