/** The states of one server, and the pod and HookRuns that each stands for. Time stands still, except that results grow old. */
import { buildRemovalRun, withHookOutcome } from '../../../core/admission/removal-run.ts';
import { WAIT_NAME } from '../../../core/hooks/names.ts';
import { WAIT_HOOK, WAIT_TEMPLATE } from '../../../core/players/wait.ts';
import type { HookOutcome, Mark } from '../../../core/pods/marks.ts';
import { buildMarkAnnotations } from '../../../core/pods/marks.ts';
import { type PlayerState, recordAnswer, withMetadata } from '../../../core/pods/player-state.ts';
import { GATE_CLOSED_REASON, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { PLAYERS } from '../../support/fixtures/game-pods.ts';
import { aPod, aWorkload, iso, NOW } from '../../support/fixtures/pods.ts';
import { HOOK_TEMPLATES } from '../game-stop/manifests.ts';

export const REVISIONS = ['r1', 'r2'] as const;
export type Revision = (typeof REVISIONS)[number];

export interface Run {
  kind: 'hook' | 'wait';
  phase: 'missing' | 'open' | 'passed' | 'failed';
  afterHook?: HookOutcome;
  /** The wait has found a player, and a hook has or has not saved since. */
  found?: 'unsaved' | 'saved';
  /** The server has become `occupied` since the hook ended, or since the wait began. */
  isOvertaken?: true;
  /** It ended over a minute ago. */
  isOld?: true;
}

export interface State {
  // What is true
  process: 'up' | 'patched' | 'down';
  isMute: boolean;
  hasPlayers: boolean;
  /** The server has become `occupied` since its last save. */
  isUnsaved: boolean;
  /** A scale-in has chosen the pod. */
  isSurplus: boolean;
  // What the pod and its HookRuns say
  revision: Revision;
  /** The revision for which the readiness gate is closed. */
  closedFor?: Revision;
  /** Its files are delivered, and the restart of its container is due. */
  owesPatch: boolean;
  answer: PlayerState;
  wasEmpty: boolean;
  hasHadPlayers: boolean;
  mark?: Run & { wish: Revision | 'delete' };
  removal?: Run;
}

export const aNewServer = (revision: Revision): State => ({
  ...{ process: 'down', isMute: false, hasPlayers: false, isUnsaved: false, isSurplus: false },
  ...{ revision, owesPatch: false, answer: 'starting', wasEmpty: false, hasHadPlayers: false },
});

const keyOfRun = (run?: Run) =>
  run ? `${run.kind}/${run.phase}/${run.afterHook}/${run.found}/${run.isOvertaken}/${run.isOld}` : '';

export const keyOf = (state: State): string =>
  `${state.process} ${+state.isMute}${+state.hasPlayers}${+state.isUnsaved}${+state.isSurplus} ${state.revision} ` +
  `${state.closedFor} ${+state.owesPatch} ${state.answer} ${+state.wasEmpty}${+state.hasHadPlayers} ` +
  `${state.mark?.wish} ${keyOfRun(state.mark)} ${keyOfRun(state.removal)}`;

const HOOK = { templateName: 'save' };
export const TEMPLATE = { ...HOOK_TEMPLATES.timed!, metadata: { name: HOOK.templateName } };
export const WORKLOAD = aWorkload({ players: PLAYERS, preDeleteUpdateStrategy: { hook: HOOK } });
const BASE = aPod('r1', 'lobby-a').build();

const timeOf = ({ isOld, isOvertaken }: Run): number => NOW - (isOld ? 90_000 : 2_000) - (isOvertaken ? 2_000 : 0);

const SPECS = {
  hook: buildRemovalRun(BASE, HOOK, TEMPLATE),
  wait: buildRemovalRun(BASE, WAIT_HOOK, WAIT_TEMPLATE),
} as Record<Run['kind'], { hookRun: HookRun }>;

export function toHookRun(run: Run | undefined, name: string): HookRun | undefined {
  if (run === undefined || run.phase === 'missing') return undefined;
  const { hookRun } = SPECS[run.kind];
  const time = iso(timeOf(run));
  const phase = ({ open: 'Running', passed: 'Successful', failed: 'Error' } as const)[run.phase];
  const foundAt = iso(run.found === 'unsaved' ? NOW : NOW - 200_000);
  const measurements = [
    ...(run.found ? [{ phase: 'Failed', value: '1', finishedAt: foundAt }] : []),
    ...(run.phase === 'passed' ? [{ phase, value: '0' }] : []),
  ];
  const result =
    run.kind === 'hook'
      ? { name: 'save', phase, successful: Number(run.phase === 'passed') }
      : { name: WAIT_NAME, phase, failed: run.found ? 1 : 0, measurements };
  const status = {
    phase,
    startedAt: time,
    finishedAt: phase === 'Running' ? undefined : time,
    metricResults: [result],
  };
  const metadata = { ...hookRun.metadata, name, creationTimestamp: time };
  return withHookOutcome({ ...hookRun, metadata, status } as HookRun, run.afterHook);
}

function toMark({ kind, wish, afterHook }: NonNullable<State['mark']>): Mark {
  const purpose = wish === 'delete' ? ({ kind: 'scale-in' } as const) : ({ kind: 'update', revision: wish } as const);
  const wait = kind === 'wait' && (afterHook ? { afterHook } : ({ onlyWaits: true } as const));
  return { ...purpose, attempt: '1', hookRun: 'marked', untilEmpty: true, ...wait };
}

/** The record of an update whose restart is due or has been sent. */
function toUpdateRecord({ revision, owesPatch, process }: State): object {
  const update = { revision, updateTimestamp: iso(NOW), podGeneration: 2 };
  const game = { imageID: 'old', containerID: 'old', restartCount: 0, specImage: 'game:0', mustRestart: 'running' };
  const rest = owesPatch && { pending: ['game'], delivery: { slots: [0], step: 'deliver', untilMs: 0 } };
  const record = { ...update, lastContainerStatuses: process === 'patched' ? { game } : {}, ...rest };
  return owesPatch || process === 'patched' ? { [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(record) } : {};
}

export function toPod(state: State, hasGate: boolean): Pod {
  const { process, revision, closedFor, mark, removal } = state;
  const lastTransitionTime = iso(NOW - 1_000);
  const isUp = process !== 'down';
  const gate = closedFor ? { status: 'False', reason: GATE_CLOSED_REASON, message: closedFor } : { status: 'True' };
  const pod = {
    ...BASE,
    metadata: {
      ...BASE.metadata,
      labels: { ...BASE.metadata.labels, 'controller-revision-hash': revision },
      annotations: { ...toUpdateRecord(state), ...(mark && buildMarkAnnotations(toMark(mark))) },
    },
    spec: { ...BASE.spec, readinessGates: hasGate ? [{ conditionType: READINESS_GATE }] : [] },
    status: {
      phase: 'Running',
      conditions: [
        { type: 'Ready', status: isUp && !closedFor ? 'True' : 'False', lastTransitionTime },
        ...(hasGate ? [{ type: READINESS_GATE, ...gate, lastTransitionTime }] : []),
      ],
      containerStatuses: [
        {
          ...{ name: 'game', image: 'game:0', imageID: 'old', containerID: 'old', restartCount: 0, ready: isUp },
          state: isUp ? { running: { startedAt: iso(NOW - 300_000) } } : { waiting: { reason: 'CrashLoopBackOff' } },
        },
      ],
    },
  } as Pod;
  const overtaken = [mark, removal].flatMap((run) => (run?.isOvertaken ? timeOf(run) + 1_000 : []));
  const countedMs = Math.max(NOW - 200_000, ...overtaken);
  const countedAt = state.hasHadPlayers ? iso(countedMs) : undefined;
  const answer = { state: state.answer, wasEmpty: state.wasEmpty, countedAt };
  return withMetadata(pod, recordAnswer(pod, answer, ['game'], countedMs)!);
}
