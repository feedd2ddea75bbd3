/** The leader counts and times the matches of each revision. It misses those that start or end while there is no leader. */
import { listControlled, type Ports } from '../../activities/ports.ts';
import { isClaimed, isClaimedForMatch, isFree, isReserved, isShared } from '../../core/claims/claim.ts';
import { hasOpenClaim } from '../../core/claims/end.ts';
import { hasEarlierJoins, isJoined, listJoinedIds } from '../../core/claims/joins.ts';
import { listClaimIds, listClaims } from '../../core/claims/matches.ts';
import { awaitsFirstMatch, countsForShare, drawsCanary, shareOf } from '../../core/claims/share.ts';
import { readTally, TALLY_ANNOTATION, type Tally } from '../../core/claims/tally.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import { LEAVING_LABEL } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { ControllerRevision, Pod } from '../../crds/kubernetes.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import type { MatchCounters } from '../metrics/match-counters.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';
import { findFleet } from './context.ts';

type MatchPorts = Pick<Ports, 'client' | 'stores' | 'log' | 'nowMs'>;
type Counters = Omit<MatchCounters, 'watchStores'>;

const WRITE_DELAY_MS = 3_000;

/** Returns the function that ends the leader's term. */
export function countMatches(ports: MatchPorts, counters: Counters): () => void {
  const { pods, gameDeployments } = ports.stores;
  const matches = new Matches(ports, counters);
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to record the matches of a canary',
    concurrency: 1,
    watch({ addAfter }) {
      const store = (workload: GameDeployment | undefined, isUrgent = false): void =>
        workload && addAfter(workload.metadata, isUrgent ? 0 : WRITE_DELAY_MS);
      return [
        // The canary is preferred until its first match is stored.
        pods.onChange(({ kind, object }) =>
          store(matches.update(object, kind === 'deleted'), awaitsFirstMatch(object)),
        ),
        gameDeployments.onChange(({ kind, object }) => store(matches.followShare(object, kind === 'deleted'))),
      ];
    },
    reconcile: (key, signal) => matches.write(key, signal),
  });
}

interface Match {
  /** Unknown for a join that an earlier leader has seen. */
  startMs?: number;
  /** The one that has counted its start. */
  tally?: Tally;
}

function listMatchIds(pod: Pod, workload: GameDeployment | undefined): string[] {
  if (!isClaimedForMatch(pod) || isReserved(pod) || !hasOpenClaim(pod, workload)) return [];
  return isShared(pod) ? listClaimIds(pod) : listJoinedIds(pod);
}

/** Claimants store no reason for their choice, so this repeats the draw. */
function isOverflow(id: string, pod: Pod, listPods: () => readonly Pod[]): boolean {
  const countPods = (): number => listPods().filter(countsForShare).length;
  const isStableRoom = (each: Pod): boolean =>
    isFree(each) && shareOf(each) === undefined && each.metadata.labels?.[LEAVING_LABEL] === undefined;
  return shareOf(pod) !== undefined && !drawsCanary(id, pod, countPods) && !listPods().some(isStableRoom);
}

class Matches {
  readonly #ports: MatchPorts;
  readonly #counters: Counters;
  /** By the UID of the pod, and then by ID. */
  readonly #open = new Map<string | undefined, Map<string, Match>>();
  /** By the UID of the workload. */
  readonly #canaries = new Map<string | undefined, { revision: string | undefined; tally: Tally }>();

  constructor(ports: MatchPorts, counters: Counters) {
    this.#ports = ports;
    this.#counters = counters;
    for (const workload of ports.stores.gameDeployments.list())
      this.followShare(workload, false, readTally(this.#findRevision(workload), workload.status?.fleet?.canaryShare));
    for (const pod of ports.stores.pods.list().filter(isClaimed)) {
      const starts = new Map(isJoined(pod) ? [] : listClaims(pod).map(({ id, atMs }) => [id, atMs]));
      const ids = listMatchIds(pod, findFleet(ports.stores, pod));
      this.#open.set(pod.metadata.uid, new Map(ids.map((id) => [id, { startMs: starts.get(id) }])));
    }
  }

  /** Each share gets a tally of its own. Returns the workload if one begins. */
  followShare(workload: GameDeployment, isGone: boolean, stored?: Tally): GameDeployment | undefined {
    const { uid } = workload.metadata;
    const [revision, share] = [workload.status?.updateRevision, workload.status?.fleet?.canaryShare?.toString()];
    if (isGone || share === undefined) return void this.#canaries.delete(uid);
    const known = this.#canaries.get(uid);
    if (known?.tally.share === share && known.revision === revision) return undefined;
    const tally = stored ?? { share, since: formatRfc3339(this.#ports.nowMs()), revisions: {}, overflows: 0 };
    this.#canaries.set(uid, { revision, tally });
    return workload;
  }

  /** Returns the workload if its tally may have changed. */
  update(pod: Pod, isGone: boolean): GameDeployment | undefined {
    const { uid } = pod.metadata;
    const before = this.#open.get(uid);
    if (before === undefined && !isClaimed(pod)) return undefined;
    const workload = findFleet(this.#ports.stores, pod);
    this.#open.delete(uid);
    if (workload === undefined) return undefined;
    const ids = isGone ? [] : listMatchIds(pod, workload);
    const after = new Map(ids.map((id) => [id, before?.get(id) ?? this.#start(id, pod, workload)]));
    if (after.size > 0) this.#open.set(uid, after);
    // A pod forgets its oldest joins, which may still be going on.
    if (after.size === 0 || !hasEarlierJoins(pod))
      for (const [id, match] of before ?? []) if (!after.has(id)) this.#end(match, revisionOf(pod), workload);
    return this.#canaries.has(workload.metadata.uid) ? workload : undefined;
  }

  #start(id: string, pod: Pod, workload: GameDeployment): Match {
    const revision = revisionOf(pod);
    const overflows = isOverflow(id, pod, () => listControlled(this.#ports.stores.pods, workload));
    this.#counters.countMatch(workload, revision);
    if (overflows) this.#counters.countOverflow(workload, revision);
    const { tally } = this.#canaries.get(workload.metadata.uid) ?? {};
    if (tally !== undefined) {
      tally.revisions[revision] ??= { started: 0, ended: 0, seconds: 0 };
      tally.revisions[revision].started += 1;
      tally.overflows += Number(overflows);
    }
    return { startMs: this.#ports.nowMs(), tally };
  }

  #end({ startMs, tally }: Match, revision: string, workload: GameDeployment): void {
    if (startMs === undefined) return;
    const seconds = Math.max(0, this.#ports.nowMs() - startMs) / 1000;
    this.#counters.timeMatch(workload, revision, seconds);
    const row = tally?.revisions[revision];
    if (row !== undefined) Object.assign(row, { ended: row.ended + 1, seconds: row.seconds + Math.round(seconds) });
  }

  #findRevision(workload: GameDeployment): ControllerRevision | undefined {
    const revisions = listControlled(this.#ports.stores.controllerRevisions, workload);
    return revisions.find(({ metadata }) => metadata.name === workload.status?.updateRevision);
  }

  async write({ namespace, uid }: Key, signal: AbortSignal): Promise<void> {
    const workload = this.#ports.stores.gameDeployments.in(namespace).getByUid(uid);
    const [metadata, canary] = [workload && this.#findRevision(workload)?.metadata, this.#canaries.get(uid)];
    const text = JSON.stringify(canary?.tally);
    if (metadata === undefined || canary === undefined || metadata.annotations?.[TALLY_ANNOTATION] === text) return;
    const body = { metadata: { annotations: { [TALLY_ANNOTATION]: text } } };
    await this.#ports.client.patch(controllerRevisions, metadata, { kind: 'merge', body }, { signal });
  }
}
