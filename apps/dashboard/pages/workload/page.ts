/** The page of a GameDeployment, GameStatefulSet or Deployment. */

import { countDesired } from '../../../../core/kinds.ts';
import { revisionOf } from '../../../../core/pods/predicates.ts';
import { listWorldsFor } from '../../../../core/pods/worlds.ts';
import { describePulls } from '../../../../core/prewarm/progress.ts';
import { formatLabelSelector } from '../../../../core/util/label-selector.ts';
import { isControlledBy } from '../../../../core/util/ownership.ts';
import { HOOK_RUN_TYPE_LABEL, MEMBER_VERSION_ANNOTATION } from '../../../../core/well-known-keys.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../../../crds/game-workload.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../../crds/kubernetes.ts';
import {
  controllerRevisions,
  deployments,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  pods,
  replicaSets,
} from '../../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../../workflows/ids.ts';
import { describeClaims } from '../../../client/claims/describe.ts';
import { filterApplied, selectApplied } from '../../../client/commands/applied.ts';
import { describeConfig } from '../../../client/config-maps/describe.ts';
import {
  fromDeployment,
  fromGameWorkload,
  hasInvalidTemplate,
  type Rollout,
} from '../../../client/overview/rollout.ts';
import { describePlayers, type PlayerCount } from '../../../client/overview/types.ts';
import { findRole } from '../../../client/revisions/history.ts';
import { listTemplateImages } from '../../../client/revisions/summary.ts';
import { toHistoryEntry } from '../../../client/workload/deployment.ts';
import { findSetName, ownedSets } from '../../../client/workload/deployment-sets.ts';
import { describeWorkload } from '../../../client/workload/description.ts';
import { toHistoryEntries } from '../../../client/workload/game-workload.ts';
import { describeHolds, describeReleased, describeZones } from '../../../client/workload/held-ordinals.ts';
import { describeOtherImages, findOtherImages } from '../../../client/workload/other-images.ts';
import { mayHaveStopRun } from '../../../client/workload/servers.ts';
import { describeTraffic, type HistoryEntry, type WorkloadKey } from '../../../client/workload/view.ts';
import type { Fact, ProblemPage, Section, Worlds } from '../../protocol/pages.ts';
import type { Pods, WorkloadPage } from '../../protocol/workload-page.ts';
import type { PageContext } from '../context.ts';
import { listTroubledPods } from '../diagnosis/troubled-pods.ts';
import { listWarnings } from '../diagnosis/warnings.ts';
import { listWorkloadEdits } from '../edits/offers.ts';
import { askFreshness } from '../freshness.ts';
import { toHookCards } from '../hooks.ts';
import {
  isAllowed,
  itemsOf,
  linkWorkflow,
  listCommands,
  mapSection,
  offerActions,
  readTarget,
  toActivity,
  toConditionRows,
  toFacts,
} from '../object-page.ts';
import type { Sources } from '../sources.ts';
import { toWorlds } from '../worlds.ts';
import { listActions } from './actions.ts';
import { toPods } from './pods.ts';
import { toRevisions } from './revisions.ts';
import { describeRevision } from './spec-text.ts';
import { toStepRows } from './steps.ts';

const CORRECT_TEMPLATE = 'Correct the pod template in your manifest, and apply it again.';

/** What differs between the kinds. */
interface Loaded {
  rollout: Rollout;
  entries: Section<HistoryEntry[]>;
  /** Those of a Deployment. */
  sets: KubernetesObject[];
  findRevision(pod: Pod): string | undefined;
  /** Only a game workload has hooks for single pods. */
  podHooks: Partial<GameWorkloadStatus>;
  facts: Record<string, string | undefined>;
  worlds?: Worlds;
}

export async function buildWorkloadPage(
  sources: Sources,
  key: WorkloadKey,
  context: PageContext,
): Promise<WorkloadPage | ProblemPage | undefined> {
  const freshness = askFreshness(sources, key.namespace);
  const loaded = key.kind === 'Deployment' ? await loadDeployment(sources, key) : loadGameWorkload(sources, key);
  if (loaded === undefined || 'type' in loaded) return loaded;
  if (freshness === undefined) return undefined;
  const { rollout, entries, findRevision, podHooks } = loaded;
  const { metadata, spec, status = {} } = rollout.workload;
  const applied = mapSection(listCommands(sources, rollout.workload), (all) => filterApplied(all, metadata.uid));
  const selection = { namespace: key.namespace, labelSelector: formatLabelSelector(spec.selector) };
  const ownPods = mapSection(sources.list(pods, selection), (all) => all.filter(findRevision));
  const runs = listHookRuns(sources, key.namespace, podHooks, itemsOf(ownPods));
  const { row, steps, servers, phases, playerWait } = describeWorkload({
    ...{ rollout, freshness, hookRuns: itemsOf(runs), commands: selectApplied(itemsOf(applied), metadata.uid) },
    pods: ownPods.state === 'ready' ? ownPods.data : undefined,
    nowMs: sources.nowMs,
  });
  const podContext = { findRevision, roleOf: findRole.bind(undefined, rollout), status: podHooks, servers, phases };
  const podSection = mapSection(ownPods, (all) => toPods(all, { ...podContext, zones: describeZones(rollout) }));
  const linkRun = (runId?: string): string | undefined => linkWorkflow(context, rolloutId(key), runId)?.url;
  const { tone } = row.status;
  return {
    ...row,
    type: 'workload',
    uid: metadata.uid ?? '',
    // Buttons appear together, and Roll back depends on the revisions.
    ...(entries.state !== 'loading' &&
      offerActions(sources, key, listActions(rollout), listWorkloadEdits(rollout, itemsOf(entries), tone))),
    mayRestartPods: isAllowed(sources, { verb: 'patch', group: '', resource: pods.plural, namespace: key.namespace }),
    remedy: hasInvalidTemplate(rollout) ? CORRECT_TEMPLATE : undefined,
    subject: describeSubject(rollout, itemsOf(entries)),
    facts: listFacts(loaded, podSection, itemsOf(ownPods), row.players),
    warnings: listWarnings(sources, key.namespace, [rollout.workload, ...loaded.sets, ...itemsOf(ownPods)]),
    conditions: toConditionRows(status.conditions),
    activity: mapSection(applied, (all) => all.toReversed().map(toActivity)),
    workflow: hasHadRollout(rollout, itemsOf(entries)) ? linkWorkflow(context, rolloutId(key)) : undefined,
    steps: toStepRows(rollout.steps, steps),
    playerWait,
    backgroundHook: rollout.backgroundHook,
    troubledPods: listTroubledPods(sources, itemsOf(ownPods)),
    pods: podSection,
    worlds: loaded.worlds,
    hooks: mapSection(runs, (all) => toHookCards(all, rollout.workload, context)),
    revisions: mapSection(entries, (all) => toRevisions(sources, rollout, all, itemsOf(applied), linkRun)),
  };
}

/** The first ReplicaSet of a Deployment with a canary gets an outcome without a rollout. */
function hasHadRollout(rollout: Rollout, entries: HistoryEntry[]): boolean {
  const outcomes = entries.filter(({ outcome }) => outcome !== undefined).length;
  const isOpen = rollout.open !== undefined && !hasInvalidTemplate(rollout);
  return isOpen || outcomes > (rollout.workload.kind === 'Deployment' ? 1 : 0);
}

function listFacts(
  { rollout, entries, facts, findRevision }: Loaded,
  podSection: Section<Pods>,
  ownPods: readonly Pod[],
  players?: PlayerCount,
): Fact[] {
  const { metadata, spec, status = {} } = rollout.workload;
  const running = podSection.state === 'ready' ? podSection.data.revisions.flatMap(({ images }) => images) : undefined;
  return toFacts({
    Running: running && ([...new Set(running)].join(', ') || 'No container runs'),
    Template: listTemplateImages(spec.template).join(', '),
    'Other images': describeOtherImages(findOtherImages(ownPods, itemsOf(entries), findRevision)).join('; '),
    ConfigMaps: describeConfig(rollout.workload),
    'Change cause': itemsOf(entries).find(({ name }) => name === status.updateRevision)?.changeCause,
    Replicas: `${status.readyReplicas ?? 0} ready of ${countDesired({ spec, status })}`,
    Held: describeHolds(rollout.workload),
    'Released, before': describeReleased(rollout.workload),
    Traffic: status.traffic && describeTraffic(status.traffic),
    Online: spec.players && (players ? describePlayers(players) : 'Unknown'),
    Claims: describeClaims(rollout.workload),
    ...facts,
    Version: metadata.annotations?.[MEMBER_VERSION_ANNOTATION],
    Prewarm: status.prewarm && `${status.prewarm.phase}, ${describePulls(status.prewarm)}`,
  });
}

function describeSubject({ workload: { spec, status = {} }, open }: Rollout, entries: HistoryEntry[]): Fact[] {
  if (open === undefined) return [];
  const [update, stable] = [open.revision, status.currentRevision].map((wanted) =>
    entries.find(({ name }) => name === wanted),
  );
  return toFacts({
    Update: describeRevision(open.revision, update?.template ?? spec.template),
    'Change cause': update?.changeCause,
    Stable: stable && describeRevision(stable.name, stable.template),
  });
}

function loadGameWorkload(sources: Sources, key: WorkloadKey): Loaded | ProblemPage | undefined {
  const found = readTarget<GameWorkload>(
    sources,
    key.kind === 'GameDeployment' ? gameDeployments : gameStatefulSets,
    key,
  );
  if (found === undefined || 'type' in found) return found;
  const { metadata, spec, status = {} } = found.object;
  const hasWorlds = listWorldsFor(found.object, '', spec.template.spec).length > 0;
  // By owner, because the labels of older revisions may not match the current selector.
  const revisions = sources.list(controllerRevisions, { namespace: key.namespace });
  const strategy = status.updateStrategy;
  return {
    rollout: fromGameWorkload(found.object),
    entries: mapSection(revisions, (all) =>
      toHistoryEntries(
        all.filter((each) => isControlledBy(each, metadata)),
        [],
      ),
    ),
    sets: [],
    findRevision: (pod) => (isControlledBy(pod, metadata) ? revisionOf(pod) : undefined),
    podHooks: status,
    worlds: hasWorlds ? toWorlds(sources, key.namespace, [`${key.kind}/${key.name}`], spec.backupOnStop) : undefined,
    facts: {
      Strategy:
        strategy && `${strategy.type}, maxUnavailable ${strategy.maxUnavailable}, maxSurge ${strategy.maxSurge}`,
    },
  };
}

async function loadDeployment(sources: Sources, key: WorkloadKey): Promise<Loaded | ProblemPage | undefined> {
  const found = readTarget(sources, deployments, key);
  if (found === undefined || 'type' in found) return found;
  const deployment = found.object;
  const labelSelector = formatLabelSelector(deployment.spec.selector);
  const listing = sources.list(replicaSets, { namespace: key.namespace, labelSelector });
  if (listing.state === 'loading') return undefined;
  // Without its ReplicaSets, nothing tells how a Deployment stands.
  if (listing.state === 'refused') return { type: 'problem', reason: listing.reason, message: listing.message };
  const sets = ownedSets(deployment, listing.data);
  return {
    rollout: await fromDeployment(deployment, sets),
    entries: { state: 'ready', data: sets.map(toHistoryEntry) },
    sets,
    findRevision: (pod) => findSetName(sets, pod),
    podHooks: {},
    facts: { Strategy: deployment.spec.strategy?.type },
  };
}

/** A namespace can have a finished HookRun for every pod, so those of pods are read only while a pod may wait for one. */
function listHookRuns(
  sources: Sources,
  namespace: string,
  status: Partial<GameWorkloadStatus>,
  own: Pod[],
): Section<HookRun[]> {
  const ofSteps = sources.list(hookRuns, { namespace, labelSelector: `${HOOK_RUN_TYPE_LABEL}=canary-step` });
  const waits = [status.preDeleteHookCondition, status.preInplaceHookCondition, status.postInplaceHookCondition];
  if (!waits.some((conditions) => conditions?.length) && !own.some(mayHaveStopRun)) return ofSteps;
  const ofPods = itemsOf(sources.list(hookRuns, { namespace, labelSelector: `${HOOK_RUN_TYPE_LABEL}!=canary-step` }));
  return mapSection(ofSteps, (runs) => [...runs, ...ofPods.filter((run) => run.status?.phase !== 'Successful')]);
}
