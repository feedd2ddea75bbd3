/** A workload, an ImageLoader or a PlayerGuard has a prewarm workflow while there is something to pull or to clean up. */

import { getGuardJob } from '../../activities/prewarm/guard-job.ts';
import { isCachedNodeReady, type PrewarmPorts, WORKFLOW_INDEX } from '../../activities/prewarm/ports.ts';
import { needsDeletion } from '../../activities/prewarm/pull-pods.ts';
import type { PrewarmKey } from '../../activities/prewarm/types.ts';
import { findTarget, getWorkloadJob } from '../../activities/prewarm/workload-job.ts';
import { listCachedWorkloads, ownerKeyOf, WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { isLoaderFinished } from '../../core/prewarm/image-loader.ts';
import { isPausedByFailure, summarizePulls } from '../../core/prewarm/progress.ts';
import { PULL_POD_KEY } from '../../core/prewarm/pull-pod.ts';
import { restoreName } from '../../core/util/workflow-id.ts';
import { IMAGE_LOADER, PLAYER_GUARD } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { prewarmId, workloadId } from '../../workflows/ids.ts';
import type { Controller, StartDecision } from '../dispatch/controller.ts';
import type { ReconcileRequest } from '../dispatch/work-queue.ts';
import { WorkflowIds } from '../dispatch/workflow-ids.ts';

const PREWARM_IDS = new WorkflowIds([...WORKLOAD_KINDS, IMAGE_LOADER.kind, PLAYER_GUARD.kind], prewarmId, 'prewarm');
const PAUSED = 'paused';
/** This frequent scan covers a run that completed on a lagging cache, and pods that a late create left behind. */
const SCAN_INTERVAL_MS = 15_000;

/** The result of `describeWork` at the last request, for each workflow that should be running. */
type SentWork = Map<string, string>;

type Owner = GameWorkload | ImageLoader | PlayerGuard;

const idOf = ({ kind, metadata: { namespace = '', name } }: Owner): string => prewarmId({ kind, namespace, name });

const withFullName = ({ imageLoaders }: PrewarmPorts, key: PrewarmKey): PrewarmKey => ({
  ...key,
  name: restoreName(key, imageLoaders),
});

export function createPrewarmController(ports: PrewarmPorts): Controller<PrewarmKey['kind']> {
  const { stores, imageLoaders, guards, pullPods } = ports;
  const sent: SentWork = new Map();
  const findWork = (): string[] => {
    const objects = [
      ...listCachedWorkloads(stores).filter((each) => findTarget(ports, each)),
      ...imageLoaders.list(),
      ...guards.list().filter(({ status }) => status?.pulls),
    ];
    const ids = new Set([...objects.map(idOf), ...sent.keys()]);
    const due = [...ids].filter((id) => {
      const work = describeWork(ports, id);
      return work !== sent.get(id) || (work !== undefined && work !== PAUSED);
    });
    return [...due, ...new Set(pullPods.list().flatMap(workflowIdsOf))];
  };
  return {
    workflow: {
      type: 'prewarm',
      ids: PREWARM_IDS,
      start: (key, request) => decideStart(ports, sent, withFullName(ports, key), request),
    },
    watch(queue) {
      const check = (id: string): void => {
        if (describeWork(ports, id) === sent.get(id)) return;
        queue.enqueue(id, 'prewarm', 'object');
        queue.forget(id);
      };
      const watched = [...WORKLOAD_KINDS.map((kind) => workloadStoreOf(stores, kind)), imageLoaders, guards];
      return [
        ...watched.map((store) => store.onChange(({ object }) => check(idOf(object)))),
        stores.controllerRevisions.onChange(({ object }) => {
          const owner = ownerKeyOf(object);
          if (owner !== undefined) check(prewarmId(owner));
        }),
      ];
    },
    expectedIds: () => [...sent.keys()],
    // Only the resync wakes paused workflows too.
    scans: [{ find: () => [...findWork(), ...sent.keys()] }, { everyMs: SCAN_INTERVAL_MS, find: findWork }],
  };
}

/** Returns a value that changes when the workflow must be woken, or undefined if it has nothing to do. */
function describeWork(ports: PrewarmPorts, id: string): string | undefined {
  const parsed = PREWARM_IDS.parse(id);
  if (parsed === undefined) return undefined;
  const key = withFullName(ports, parsed);
  const loader = key.kind === IMAGE_LOADER.kind ? ports.imageLoaders.get(key) : undefined;
  if (loader !== undefined && !isLoaderFinished(loader)) return `${loader.metadata.uid}/${loader.metadata.generation}`;
  const stored = (key.kind === PLAYER_GUARD.kind ? getGuardJob : getWorkloadJob)(ports, key);
  if (stored !== undefined) {
    const { job, progress } = stored;
    const hasLostNode = progress.failed.some(({ node }) => !isCachedNodeReady(ports, node));
    if (hasLostNode || summarizePulls(job, progress).phase === 'Pulling')
      return `${job.owner.uid}/${job.number}/${job.nodes.at(-1)}`;
    if (isPausedByFailure(job, progress)) return PAUSED;
  }
  return undefined;
}

function decideStart(ports: PrewarmPorts, sent: SentWork, key: PrewarmKey, request: ReconcileRequest): StartDecision {
  const { key: id, reason } = request;
  const work = describeWork(ports, id);
  // Between scans, a running workflow is about to delete its own pods.
  const hasLeftovers =
    reason === 'resync' && ports.pullPods.in(key.namespace).byIndex(WORKFLOW_INDEX, id).some(needsDeletion);
  if (work === undefined) sent.delete(id);
  else sent.set(id, work);
  if (work === undefined && !hasLeftovers) return 'deleted';
  const summary = `Image pulls of ${key.kind} ${key.namespace}/${key.name}`;
  return { args: [key], wake: { uid: '', reason }, summary, workload: workloadId(key) };
}

/** A pod cannot claim to belong to a workflow of another namespace. */
export function workflowIdsOf({ metadata }: Pod): string[] {
  const id = metadata.annotations?.[PULL_POD_KEY] ?? '';
  return PREWARM_IDS.parse(id)?.namespace === metadata.namespace ? [id] : [];
}
