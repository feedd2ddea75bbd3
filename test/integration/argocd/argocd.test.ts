/** Checks the health checks and actions for Argo CD. live.shared.full.test.ts runs them on the objects of a real cluster. */
import { describe, expect, it } from 'vitest';
import { isFailure, readAttention } from '../../../core/outcome/attention.ts';
import { offerRolloutCommands } from '../../../core/outcome/commands.ts';
import { ROLLOUT_COMMANDS } from '../../../core/rollout/types.ts';
import { commandDefinition } from '../../../crds/command.ts';
import { KIND_DEFINITIONS } from '../../../crds/definition.ts';
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { argoCdConfig } from '../../../deploy/manifests/argocd/config.ts';
import { SCENARIOS } from '../../model/scenarios/all.ts';
import { InOrderRunner } from '../../model/scenarios/run-in-order.ts';
import { edited, releaseAt } from '../../support/fixtures/release-views.ts';
import { ARGO_CD_USER, actionsOf, getHealth, listEnabledActions, runAction } from './argocd.ts';

function build(kind: string, status: object = {}, spec: object = {}, metadata: object = {}) {
  const group = KIND_DEFINITIONS.find((definition) => definition.kind === kind)?.group;
  return {
    apiVersion: group === undefined ? 'apps/v1' : `${group}/v1alpha1`,
    kind,
    metadata: { name: 'lobby', namespace: 'games', uid: 'uid-1', generation: 2, ...metadata },
    spec,
    status: { observedGeneration: 2, ...status },
  };
}

/** Each condition is `Type:Reason`. Only `Ready:Ready` and conditions of other types are True. */
const having = (...conditions: string[]) => ({
  conditions: conditions.map((text) => {
    const [type, reason] = text.split(':');
    return { type, reason, status: type === 'Ready' && reason !== 'Ready' ? 'False' : 'True' };
  }),
});

const STALE = { observedGeneration: 1 };
const OPTED_IN = { annotations: { 'holdfast.dev/canary': '{}' } };
const LATE = having('Progressing:ProgressDeadlineExceeded');
const OPEN = { currentRevision: 'lobby-1', updateRevision: 'lobby-2', currentStepIndex: 0 };

const plain = (status: object = {}, spec: object = {}, metadata: object = {}) =>
  build(
    'Deployment',
    { replicas: 3, updatedReplicas: 3, availableReplicas: 3, ...status },
    { replicas: 3, ...spec },
    metadata,
  );
const canary = (status: object = {}, spec: object = {}) => plain(status, spec, OPTED_IN);
const late = (failure: string) => having('Progressing:ProgressDeadlineExceeded', `ReplicaFailure:${failure}`);
const ONE_OLD = { replicas: 1, updatedReplicas: 0, availableReplicas: 1, ...late('FailedCreate') };
const replicaSet = (status: object) => build('ReplicaSet', { availableReplicas: 2, ...status }, { replicas: 2 });
const statefulSet = (status: object, updateStrategy?: object) =>
  build(
    'StatefulSet',
    { replicas: 2, readyReplicas: 2, updatedReplicas: 2, ...status },
    { replicas: 2, updateStrategy },
  );

describe('health', () => {
  it.each([
    ['an ordinary Deployment', plain(), 'Healthy'],
    ['one at zero replicas', build('Deployment', {}, { replicas: 0 }), 'Healthy'],
    ['one that is not observed', plain({ ...STALE, ...LATE }), 'Progressing'],
    ['one with pods to update', plain({ updatedReplicas: 2 }), 'Progressing'],
    ['one with old pods', plain({ replicas: 4 }), 'Progressing'],
    ['one with unavailable pods', plain({ availableReplicas: 2 }), 'Progressing'],
    ['one past its deadline', plain(LATE), 'Degraded'],
    ['one whose update waits past its deadline', plain({ replicas: 4, ...late('FailedDelete') }), 'Progressing'],
    ['one whose scale-in has yet to be refused', plain({}, { replicas: 2 }), 'Progressing'],
    ['one whose new server waits for the old one', plain(ONE_OLD, { replicas: 1 }), 'Progressing'],
    ['one whose new pod exceeds a quota', plain({ ...ONE_OLD, unavailableReplicas: 1 }, { replicas: 1 }), 'Degraded'],
    [
      'one that can create no pod at all',
      plain({ ...ONE_OLD, replicas: 0, availableReplicas: 0, unavailableReplicas: 1 }, { replicas: 1 }),
      'Degraded',
    ],
    ['a complete ReplicaSet', replicaSet({}), 'Healthy'],
    ['one with unavailable pods', replicaSet({ availableReplicas: 1 }), 'Progressing'],
    ['one whose deletion waits', replicaSet(having('ReplicaFailure:FailedDelete')), 'Progressing'],
    ['one that cannot create a pod', replicaSet(having('ReplicaFailure:FailedCreate')), 'Degraded'],
    ['a complete StatefulSet', statefulSet({}), 'Healthy'],
    ['one with an unready pod', statefulSet({ readyReplicas: 1 }), 'Progressing'],
    ['one whose update waits', statefulSet({ updatedReplicas: 1 }), 'Progressing'],
    ['one whose scale-in waits', statefulSet({ replicas: 3, readyReplicas: 3, updatedReplicas: 3 }), 'Progressing'],
    ['one at its partition', statefulSet({ updatedReplicas: 1 }, { rollingUpdate: { partition: 1 } }), 'Healthy'],
    ['one that updates on deletion', statefulSet({ updatedReplicas: 0 }, { type: 'OnDelete' }), 'Healthy'],
    ['a Deployment that is paused', plain(STALE, { paused: true }), 'Suspended'],
    ['a canary that prewarms', canary(having('Paused:Prewarming')), 'Progressing'],
    ['a canary at zero replicas', canary(having('Paused:ScaledToZero', 'RolloutState:Paused')), 'Healthy'],
    ['a canary with a failed hook', canary(having('Paused:PausedByStepBasedHook', 'Stalled:HookFailed')), 'Degraded'],
    ['an edit after an abort', canary({ ...STALE, ...having('Stalled:RolloutAborted') }), 'Progressing'],
    ['an open rollout whose pods are updated', canary(having('RolloutState:Progressing')), 'Progressing'],
    ['the hand-over of traffic', canary({ replicas: 6, ...having('RolloutState:Completed') }), 'Progressing'],
    ['one that is not observed', build('GameDeployment', { ...STALE, ...having('Ready:Ready') }), 'Progressing'],
    [
      'a member that waits for its Release',
      build('GameDeployment', having('Ready:PausedByRelease', 'Available:Yes')),
      'Progressing',
    ],
    [
      'a workload in outage mode',
      build('GameDeployment', { ...STALE, ...having('OutageMode:TemporalUnavailable') }),
      'Suspended',
    ],
    [
      'a Deployment that waits for its Release',
      canary(having('Paused:PausedByRelease', 'Available:Yes')),
      'Progressing',
    ],
    ['a Release that moves', releaseAt('UpdatingMembers'), 'Progressing'],
    ['one that is blocked', releaseAt('VersionMismatch'), 'Progressing'],
    ['one that stays blocked', releaseAt('ClusterUnreachable', { isStalled: true }), 'Degraded'],
    ['a halted one', releaseAt('HookFailed'), 'Degraded'],
    ['an aborted one', releaseAt('ReleaseAborted'), 'Degraded'],
    ['a completed one', releaseAt('ReleaseCompleted'), 'Healthy'],
    ['a new version after a completed one', edited(releaseAt('ReleaseCompleted'), '1.43'), 'Progressing'],
    ['a new version after an aborted one', edited(releaseAt('ReleaseAborted'), '1.43'), 'Progressing'],
    ['a running hook', build('HookRun', { phase: 'Running' }), 'Progressing'],
    ['a successful hook', build('HookRun', { phase: 'Successful' }), 'Healthy'],
    ['a failed hook', build('HookRun', { phase: 'Failed' }), 'Degraded'],
    ['a terminated hook', build('HookRun', { phase: 'Terminated' }), 'Degraded'],
    ['one with an owner', build('HookRun', { phase: 'Terminated' }, {}, { ownerReferences: [{}] }), 'Suspended'],
    ['a HookTemplate', build('HookTemplate'), 'Healthy'],
    ['loaded images', build('ImageLoader', having('Ready:Ready')), 'Healthy'],
    ['a failed pull', build('ImageLoader', having('Ready:PullFailed', 'Stalled:PullFailed')), 'Degraded'],
    ['a running VM', build('ComputeNode', { phase: 'Running' }), 'Healthy'],
    ['a VM whose probe fails', build('ComputeNode', { phase: 'Running', reason: 'GuestNotReady' }), 'Progressing'],
    ['a starting VM', build('ComputeNode', { phase: 'Starting' }), 'Progressing'],
    ['a VM that its spec stops', build('ComputeNode', { phase: 'Stopped' }, { powerState: 'Stopped' }), 'Healthy'],
    ['a VM that a command stopped', build('ComputeNode', { phase: 'Stopped', reason: 'Requested' }), 'Suspended'],
    ['a lost VM', build('ComputeNode', { phase: 'Lost' }), 'Degraded'],
    ['a completed backup', build('ComputeNodeBackup', having('Ready:Ready')), 'Healthy'],
    ['a backup that is being taken', build('ComputeNodeBackup', having('Ready:Copying')), 'Progressing'],
    ['a failed backup', build('ComputeNodeBackup', having('Ready:PodLost', 'Stalled:PodLost')), 'Degraded'],
    ['a repository that is being listed', build('ComputeBackupRepository', having('Ready:Listing')), 'Progressing'],
    ['an unreadable one', build('ComputeBackupRepository', having('Ready:PodLost', 'Stalled:PodLost')), 'Degraded'],
    ['a schedule in effect', build('ComputeBackupSchedule', having('Ready:Ready')), 'Healthy'],
    ['a ready cluster', build('ComputeCluster', having('Ready:Ready')), 'Healthy'],
    ['a cluster without agents', build('ComputeCluster', having('Ready:NoNodes')), 'Progressing'],
    ['an unreachable cluster', build('ComputeCluster', having('Ready:ClusterUnreachable')), 'Degraded'],
    ['a configured Notifier', build('Notifier', having('Ready:Ready')), 'Healthy'],
    ['one without its Secret', build('Notifier', having('Ready:SecretMissing')), 'Degraded'],
    ['a guard with a wait', build('PlayerGuard', { ...having('Protected:Guarding'), waiting: 'Update' }), 'Healthy'],
    [
      'a guard with a verdict',
      build('PlayerGuard', having('Protected:Guarding', 'NeedsAttention:HookFailed')),
      'Degraded',
    ],
    ['an applied Command', build('Command', { phase: 'Applied' }), 'Healthy'],
    ['an expired Command', build('Command', { phase: 'Expired' }), 'Degraded'],
  ])('%s', async (_, object, status) => {
    expect(await getHealth(object)).toMatchObject([{ status }]);
  });

  it('has a check for every kind, and an object without a status is Progressing', async () => {
    const kinds = [
      ...KIND_DEFINITIONS.filter(({ status }) => status !== undefined).map(({ kind }) => kind),
      ...['Deployment', 'ReplicaSet', 'StatefulSet'],
    ];
    const results = await getHealth(...kinds.map((kind) => ({ ...build(kind), status: undefined })));
    expect(results.map(({ status }) => status)).toEqual(kinds.map(() => 'Progressing'));
  });

  it('is Healthy exactly when a golden scenario is done, and Degraded when a user must intervene', async () => {
    const checkpoints = SCENARIOS.flatMap((scenario) => new InOrderRunner(scenario).run().checkpoints);
    const results = await getHealth(...checkpoints.map(({ workload }) => workload));
    for (const [index, { workload, isDone, text }] of checkpoints.entries()) {
      const isStalled = workload.status?.conditions?.some(({ type }) => type === 'Stalled');
      const attention = readAttention(workload.status?.conditions);
      const wanted = attention ? (isFailure(attention) ? 'Degraded' : 'Suspended') : isDone ? 'Healthy' : 'Progressing';
      expect(results[index]?.status, text).toBe(isStalled ? 'Degraded' : wanted);
    }
  });
});

describe('actions', () => {
  const gameWorkload = (status: Pick<GameWorkloadStatus, 'updateRevision'> & ReturnType<typeof having>) => {
    const open = status.updateRevision === undefined ? undefined : { revision: status.updateRevision, step: 0 };
    return build('GameDeployment', {
      ...status,
      commands: offerRolloutCommands(status.conditions as Condition[], open),
    });
  };
  const paused = gameWorkload({ ...OPEN, ...having('Paused:PausedByCanaryPauseStep') });

  it.each([
    ['a workload at rest', build('GameStatefulSet'), []],
    ['a pause', paused, ['abort', 'pause', 'promote', 'resume', 'skip']],
    ['an abort', gameWorkload({ ...OPEN, ...having('Stalled:RolloutAborted') }), ['retry']],
    ['a failed pre-delete hook', gameWorkload(having('Stalled:GateFailed')), ['retry', 'skip']],
    ['an ordinary Deployment', plain(), []],
    ['a canary that moves', canary(having('RolloutState:Progressing')), ['abort', 'pause', 'promote', 'skip']],
    ['an aborted canary', canary(having('RolloutState:Aborted', 'Stalled:RolloutAborted')), ['retry']],
    [
      'a canary with a failed hook',
      canary(having('RolloutState:Paused', 'Paused:PausedByStepBasedHook', 'Stalled:HookFailed')),
      ['abort', 'pause', 'promote', 'retry', 'skip'],
    ],
    ['the hand-over of traffic', canary(having('RolloutState:Completed')), []],
    [
      'a member that waits',
      canary(having('RolloutState:Paused', 'Paused:PausedByRelease')),
      ['abort', 'pause', 'skip'],
    ],
    ["a stage's pause", releaseAt('PausedByStage'), ['abort', 'pause', 'promote', 'resume', 'skip']],
    ['a closed window', releaseAt('WaitingForWindow'), ['abort', 'pause', 'promote', 'skip']],
    ['a freeze', releaseAt('PausedByUser', { freeze: { time: '', message: '' } }), ['abort', 'promote', 'resume']],
    ['a halted Release', releaseAt('HookFailed'), ['abort', 'pause', 'promote', 'retry', 'skip']],
    ["members' pauses", releaseAt('PausedByMember'), ['abort', 'pause', 'promote', 'resume', 'skip']],
    ['a reverted member', releaseAt('MemberReverted'), ['abort', 'pause', 'promote', 'skip']],
    ['an edited member', releaseAt('NewVersionNeeded'), ['abort', 'pause', 'promote', 'retry', 'skip']],
    ['a rollback', releaseAt('UpdatingMembers', { rollback: true }), ['abort', 'pause', 'skip']],
    [
      'a failed step hook',
      gameWorkload({ ...OPEN, ...having('Paused:PausedByStepBasedHook', 'Stalled:HookFailed') }),
      ['abort', 'pause', 'promote', 'retry', 'skip'],
    ],
    ['an aborted Release', releaseAt('ReleaseAborted'), ['pause', 'retry']],
    ['a completed Release', releaseAt('ReleaseCompleted'), ['pause', 'retry']],
    ['a running VM', build('ComputeNode', { phase: 'Running' }), ['restart', 'stop']],
    ['a stopped VM', build('ComputeNode', { phase: 'Stopped' }), ['start']],
  ])('are enabled as fits %s', async (_, object, verbs) => {
    expect(await listEnabledActions(object)).toEqual(verbs.map((verb) => `holdfast-${verb}`));
    if (object.kind !== 'Deployment') return;
    // The other clients offer the same verbs.
    const { conditions = [] } = object.status as { conditions?: Condition[] };
    const isOpen = conditions.some(({ type, reason }) => type === 'RolloutState' && reason !== 'Completed');
    const commands = offerRolloutCommands(conditions, isOpen ? {} : undefined);
    expect(commands?.verbs.toSorted() ?? []).toEqual(verbs);
  });

  it('follow status.commands', async () => {
    const object = build('GameDeployment', { commands: { verbs: ['resume'], revision: 'r7', step: 3 } });
    expect(await listEnabledActions(object)).toEqual(['holdfast-resume']);
    const [created] = await runAction(object, 'holdfast-resume');
    expect(created?.resource.spec).toMatchObject({ step: 3, revision: 'r7' });
  });

  it.each([
    ['GameDeployment', 'revision', { commands: { revision: 'r7' }, canary: { followsUnapproved: true } }],
    ['Release', 'version', { version: 'r7', followsUnapproved: true }],
  ])('of a %s do not approve a %s that has replaced a waiting one', async (kind, field, status) => {
    const specOf = async (verb: string) => (await runAction(build(kind, status), `holdfast-${verb}`))[0]?.resource.spec;
    expect(await specOf('resume')).not.toHaveProperty(field);
    expect(await specOf('abort')).toHaveProperty(field, 'r7');
  });

  it.each([paused, canary(), build('ComputeNode'), build('Release')])(
    'of a $kind create valid Commands',
    async (object) => {
      const { definitions, mergeBuiltinActions } = actionsOf(object);
      expect(mergeBuiltinActions).toBe(true);
      for (const { name } of definitions) {
        const created = await runAction(object, name);
        const spec = {
          target: { kind: object.kind, name: 'lobby' },
          verb: name.replace('holdfast-', ''),
          user: ARGO_CD_USER,
        };
        const metadata = { generateName: 'lobby-', namespace: 'games' };
        expect(created).toMatchObject([{ operation: 'create', resource: { kind: 'Command', metadata, spec } }]);
        expect(commandDefinition.spec.parse(created[0]?.resource.spec)).toEqual(created[0]?.resource.spec);
      }
    },
  );

  it('bind resume to the current step, and keep any user name as text', async () => {
    const user = 'a"b\\1\n  ]] -- ü😀';
    const [created] = await runAction(paused, 'holdfast-resume', user);
    expect(created?.resource.spec).toMatchObject({ step: 0, revision: 'lobby-2', user });
  });

  it.each(ROLLOUT_COMMANDS)('bind %s of a Release to its version and stage', async (verb) => {
    const [created] = await runAction(releaseAt('PausedByStage'), `holdfast-${verb}`);
    expect(created?.resource.spec).toMatchObject({ version: '1.42', stage: 'europe' });
  });
});

it('uses only keys that a ConfigMap allows', () => {
  expect(Object.keys(argoCdConfig(ARGO_CD_USER)).filter((key) => !/^[-.\w]+$/.test(key))).toEqual([]);
});
