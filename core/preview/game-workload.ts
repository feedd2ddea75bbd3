/** Previews an apply of a GameDeployment or a GameStatefulSet. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { ControllerRevision, Pod } from '../../crds/kubernetes.ts';
import { fleetOf, isClaimed } from '../claims/claim.ts';
import { findFleetSince, OFFER_ANNOTATION } from '../claims/spent.ts';
import { hasConfig, withRevisionTemplate } from '../config-maps/template.ts';
import { UserFacingError } from '../errors.ts';
import { getLifecycleHook } from '../hooks/lifecycle.ts';
import { isGameStatefulSet, resolveReplicas } from '../kinds.ts';
import {
  describeScaleInHold,
  heldOrdinalsOf,
  isHeldPod,
  isReleasedPod,
  listHolds,
  withKeptReplicas,
} from '../pods/held-ordinals.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, isHotPatchMisplaced } from '../pods/hot-patch/config.ts';
import type { ReadyReader } from '../pods/in-place/gate-need.ts';
import { REMOVE_POST_UPDATE_MARK } from '../pods/marks.ts';
import { playerStateOf } from '../pods/player-state.ts';
import { isActive, revisionOf } from '../pods/predicates.ts';
import { parsePrewarmSettings } from '../prewarm/settings.ts';
import {
  findEqualRevision,
  getReferencedRevisionNames,
  newControllerRevision,
  nextRevisionNumber,
  revisionName,
  toRevisions,
} from '../revisions/revisions.ts';
import { restoreBarePauses } from '../rollout/bare-pauses.ts';
import { stepsOf } from '../rollout/steps-hash.ts';
import { SUSPEND_ANNOTATION } from '../well-known-keys.ts';
import { isOrdered } from '../workload/plan/game-stateful-set/limits.ts';
import type { Blocker, NodeSummary, Plan, PlanInput } from '../workload/plan/types.ts';
import { listReleased } from '../workload/released-ordinals.ts';
import { recoverStable } from '../workload/stable-revision.ts';
import { countWantedPods, unclaimedOf, warnAboutClaims, warnAboutHostPorts, withoutExpiry } from './claims.ts';
import { outlineGameRollout } from './game-rollout.ts';
import { checkHooks, filterUsedHooks, type HookTemplates } from './hooks.ts';
import { listPhases } from './phases.ts';
import { findAwaitedServers, warnAboutPlayers, withPlayerLabels } from './players.ts';
import { countActions, groupEvents, hasContent } from './pod-groups.ts';
import { sumUpGates } from './readiness-gate.ts';
import { SIMULATED_NODE, withAnnotations } from './simulated-pods.ts';
import { Simulation, type SimulationOptions } from './simulation.ts';
import { type Finding, type PreviewStep, toFinding, type WorkloadPreview } from './types.ts';
import { warnAboutVolumes } from './volumes.ts';
import { warnAboutWorlds } from './worlds.ts';

export interface GameWorkloadState extends Pick<SimulationOptions, 'exactPodVisits'> {
  /** Absent for a new object. */
  live?: GameWorkload;
  /** Of its status, only `config` counts. */
  applied: GameWorkload;
  /** The pods and revisions that the workload controls or would adopt. */
  pods: Pod[];
  controllerRevisions: ControllerRevision[];
  nodes: Record<string, NodeSummary>;
  hookTemplates: HookTemplates;
  /** Those that remain after the apply. Absent if they are unknown. */
  readyReaders?: ReadyReader[];
  nowMs: number;
}

type Input = PlanInput<GameWorkload>;

/** The planner's blockers that outlast the assumption that pods get ready and hooks pass. */
const LASTING_BLOCKERS: readonly Blocker['reason'][] = ['InPlaceNotPossible', 'FailedScale', 'RevisionMissing'];

/** A wave has at most 1,000 moves and is planned from all pods, so the time grows with the square of their number. */
const MAX_PREVIEW_PODS = 10_000;

/** Call before the pods are read. @throws UserFacingError if the simulation would take too long. */
export function checkPreviewSize({ live, applied }: Pick<GameWorkloadState, 'live' | 'applied'>): void {
  const replicas = Math.max(resolveReplicas(applied.spec), live?.status?.replicas ?? 0);
  if (replicas > MAX_PREVIEW_PODS)
    throw new UserFacingError(
      `it has ${replicas} replicas before or after the apply, and a plan simulates at most ${MAX_PREVIEW_PODS}. An apply has no such limit`,
    );
}

export function previewGameWorkload(state: GameWorkloadState): WorkloadPreview {
  const live = state.live && restoreBarePauses(state.live);
  const observed = withPlayerLabels(withZones(buildInput(state), live));
  const { workload, pods } = observed;
  const { hasNeverServed, ...outline } = outlineGameRollout(live, observed);
  const { rollout, stableRevision } = outline;
  const replicas = unclaimedOf(pods);
  const scaleIn = replicas.length - countSurgePods(live, replicas) - countWantedPods(observed);
  const simulation = new Simulation(
    { ...withoutWaits(observed), stableRevision, hasNeverServed },
    { scaleIn, exactPodVisits: state.exactPodVisits },
  );
  const released = rollout?.state === 'staysAborted' ? 'return' : 'update';
  const phases = listPhases(outline).map(({ allowance, step }) => ({
    step,
    allowance,
    ...(allowance && simulation.run({ ...allowance, released })),
  }));
  const steps = phases
    .map(({ step, events = [] }): PreviewStep => ({ pods: groupEvents(events), ...step }))
    .filter(hasContent);
  const { plan, allowance } = phases.at(-1)!;
  const blockers = phases.flatMap((phase) => phase.plan?.blockers ?? []);
  const missingCanary = blockers.find(({ reason }) => reason === 'CanaryMissing');
  const stall = missingCanary ? [missingCanary.message] : findStall(observed, plan!);
  const { held = [], outdated = [] } = Object.groupBy(
    unclaimedOf(simulation.pods).filter((pod) => revisionOf(pod) !== allowance?.revision),
    (pod) =>
      isHeldPod(workload, pod) || (released === 'return' && isReleasedPod(workload, pod)) ? 'held' : 'outdated',
  );
  const prewarm = outline.waits.includes('Prewarm') ? parsePrewarmSettings(workload) : undefined;
  const totals = countActions(steps);
  const touched = new Set(steps.flatMap((step) => step.pods).flatMap((group) => group.pods));
  const isOneAtATime = isGameStatefulSet(workload) && isOrdered(workload.spec);
  const { maxUnavailable, maxSurge } = plan!.resolved;
  return {
    rollout,
    pace: { maxUnavailable: isOneAtATime ? 1 : maxUnavailable, maxSurge },
    totals,
    untouched: pods.length - touched.size,
    claimed: pods.filter((pod) => isClaimed(pod) && !touched.has(pod.metadata.name)).length || undefined,
    outdated:
      outdated.length === 0
        ? undefined
        : { count: outdated.length, reason: explainOutdated(workload, outdated, stall) },
    held: held.length === 0 ? undefined : held.map(({ metadata }) => metadata.name),
    waitsForPlayers: findAwaitedServers(observed, steps),
    readinessGate: sumUpGates(phases.flatMap(({ events = [] }) => events)),
    steps,
    blockers: [
      ...listConfigBlockers(workload),
      ...checkHooks(filterUsedHooks(listHooks(workload), steps, rollout), state.hookTemplates),
      ...stall.map(toFinding),
      ...(typeof prewarm === 'string' ? [toFinding(prewarm)] : []),
    ],
    warnings: [
      ...(totals.resize > 0 ? [describeResizeRisk(workload)] : []),
      ...[describeScaleInHold({ ...state.applied, status: workload.status } as GameWorkload, pods) ?? []].flat(),
      ...warnAboutVolumes(live, workload),
      ...warnAboutWorlds(live, workload, state.controllerRevisions, rollout),
      ...warnAboutPlayers(workload, state.pods),
      ...warnAboutClaims(live, observed, plan!),
      ...warnAboutHostPorts(live, workload, simulation.countKeptPods()),
    ],
  };
}

const listConfigBlockers = ({ status }: GameWorkload): Finding[] =>
  status?.config?.problem === undefined ? [] : [toFinding(`${status.config.problem}.`)];

/** Records the template as the controller would. Pods that are ending already are left out. */
function buildInput({ live, applied, nodes, nowMs, ...state }: GameWorkloadState): Input {
  const movedHostPorts = live && isGameStatefulSet(live) ? live.status?.movedHostPorts : undefined;
  const config = hasConfig(applied) ? applied.status?.config : undefined;
  const fleet =
    live?.kind === 'GameDeployment' && fleetOf(applied) ? { since: findFleetSince(live, nowMs) } : undefined;
  const heldOrdinals =
    heldOrdinalsOf(applied).length === 0
      ? undefined
      : listHolds({ ...applied, status: live?.status } as GameWorkload, state.pods);
  const status = (movedHostPorts ?? config ?? fleet ?? heldOrdinals) && { movedHostPorts, config, fleet, heldOrdinals };
  const workload = restoreBarePauses({ ...applied, status } as GameWorkload);
  const versioned = withRevisionTemplate(workload);
  const { template } = versioned.spec;
  const recorded = state.controllerRevisions;
  const equal = findEqualRevision(
    toRevisions(recorded),
    template,
    getReferencedRevisionNames(live?.status),
    live?.status,
  );
  const name = equal?.name ?? revisionName(workload.metadata.name, template, live?.status?.collisionCount ?? 0);
  const added = equal === null ? [newControllerRevision(versioned, nextRevisionNumber(recorded), name)] : [];
  const controllerRevisions = [...recorded, ...added];
  const revisions = toRevisions(controllerRevisions);
  // With the offer's annotation, the planner would judge a just released pod by the status, which a preview lacks.
  const pods = state.pods
    .filter(isActive)
    .map((pod) => withAnnotations(pod, { ...REMOVE_POST_UPDATE_MARK, [OFFER_ANNOTATION]: null }));
  // Hooks are checked apart from the simulation, so that a missing template does not hide what follows its fix.
  const passing = listHooks(workload).map(({ templateName }) => [templateName, { spec: { metrics: [] } }]);
  return {
    workload,
    revisions,
    controllerRevisions,
    updateRevision: name,
    stableRevision: recoverStable({ ...workload, status: live?.status } as GameWorkload, pods, revisions, name, nowMs),
    allowance: null,
    pods,
    nodes: { ...nodes, [SIMULATED_NODE]: { ready: true } },
    listReadyReaders: () => state.readyReaders,
    hookRuns: [],
    hookTemplates: Object.fromEntries(passing),
    unresolved: [],
    issued: [],
    backOff: { count: 0, untilMs: 0 },
    gates: {},
    createdInFull: true,
    nowMs,
    seed: '',
  };
}

/** Adds what the held and released ordinals mean for the apply. */
function withZones(input: Input, live: GameWorkload | undefined): Input {
  const workload = withKeptReplicas(input.workload);
  const releasedOrdinals = listReleased({ ...input, workload: { ...workload, status: live?.status } as GameWorkload });
  if (releasedOrdinals.length === 0) return { ...input, workload };
  return { ...input, workload: { ...workload, status: { ...workload.status, releasedOrdinals } } as GameWorkload };
}

/** Without an update under way, pods beyond `replicas` belong to an earlier scale-in that waits for its hooks. */
function countSurgePods(live: GameWorkload | undefined, pods: Pod[]): number {
  if (live === undefined || new Set(pods.map(revisionOf)).size < 2) return 0;
  const beyond = Math.max(0, pods.length - resolveReplicas(live.spec));
  return Math.min(beyond, Number(live.status?.updateStrategy?.maxSurge ?? 0));
}

/** The phases have these waits, and then go on as if they had ended. */
function withoutWaits({ workload, ...input }: Input): Input {
  const spec = { ...workload.spec, updateStrategy: { ...workload.spec.updateStrategy, paused: false } };
  const running = { ...withAnnotations(workload, { [SUSPEND_ANNOTATION]: null }), spec } as GameWorkload;
  // The planner reads the progress of a prewarm from these objects, and waits for none without them.
  return { ...input, workload: withoutExpiry(running), controllerRevisions: undefined };
}

/** The hooks that need a HookTemplate. */
export const listHooks = (workload: GameWorkload): HookStep[] =>
  [
    ...(['predelete', 'preinplace', 'postinplace'] as const).map((type) => getLifecycleHook(workload, type)),
    ...stepsOf(workload.spec).map(({ hook }) => hook),
    workload.spec.updateStrategy?.canary?.backgroundHook,
  ].filter((hook): hook is HookStep => hook !== undefined);

const isOnDelete = ({ spec }: GameWorkload): boolean => spec.updateStrategy?.type === 'OnDelete';

/** @throws UserFacingError if the simulation stopped early without a known cause, because its counts are then too low. */
function findStall({ workload, pods, nodes }: Input, { reached, blockers }: Plan): string[] {
  const lasting = blockers.filter(({ reason, isNotice }) => !isNotice && LASTING_BLOCKERS.includes(reason));
  if (lasting.length > 0) return lasting.map(({ message }) => message);
  // A full fleet goes on when a match ends.
  if (reached || isOnDelete(workload) || blockers.some(({ reason }) => reason === 'FleetFull')) return [];
  if (isHotPatchMisplaced(workload))
    return [`No pod is updated until the annotation ${HOT_PATCH_CONFIG_ANNOTATION} moves to spec.template.metadata.`];
  const lost = pods.find(({ spec }) => spec.nodeName !== undefined && nodes[spec.nodeName]?.ready !== true);
  if (lost !== undefined) return [`Pod ${lost.metadata.name} is not updated while its node is not Ready.`];
  throw new UserFacingError(`the rollout would stop before its end: ${blockers[0]?.message ?? 'the cause is unknown'}`);
}

function explainOutdated(workload: GameWorkload, outdated: Pod[], stall: string[]): string {
  if (isOnDelete(workload)) return 'the update type is OnDelete';
  if (stall.length > 0) return 'the rollout is blocked';
  const silent = fleetOf(workload) ? outdated.filter((pod) => playerStateOf(pod) === 'silent').length : 0;
  if (silent === 0) return 'the partition keeps them';
  return `a fleet keeps its silent servers${silent < outdated.length ? ', and the partition keeps the others' : ''}`;
}

function describeResizeRisk({ spec }: GameWorkload): string {
  const isKept = spec.updateStrategy?.inPlaceUpdateStrategy?.fallback === 'Fail';
  return `A pod whose node cannot resize it, as for lack of room, ${isKept ? 'blocks the rollout' : 'is recreated'}.`;
}
