/**
 * The leader has the API server call the admission server, and that in turn a game, with dry runs of evictions. It takes
 * turns among the workloads, because the webhook may not cover each namespace, and a NetworkPolicy selects pods.
 */
import type { RecorderPorts } from '../../activities/ports.ts';
import { DOCTOR_PROBE, EVICTION_WEBHOOK_TIMEOUT_MS, GAME_PROBE } from '../../core/admission/doctor-probe.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { ADMISSION_PODS, explainWebhookFailure } from '../../core/paths/findings.ts';
import { hasEvictionsReviewed } from '../../core/pods/protected.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { ApiError } from '../../kubernetes/errors.ts';
import { tryEviction } from '../../kubernetes/eviction.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { ServerRecords } from '../players/server-records.ts';
import { listWorkloadsAndGuards, type ServerPorts } from '../players/servers.ts';
import { type Requeue, startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 10_000;
/** While a result awaits its confirmation. */
const SHORT_INTERVAL_MS = 2_000;
const WORKLOADS_PER_ROUND = 16;
/** One of two admission servers may be the only one that cannot be reached. */
const SUCCESSES_TO_REOPEN = 10;
/** By then the leader has noticed a game that answers nobody, and no longer names its pod. */
const LEADER_NOTICES_MS = 15_000;
const KEY = { name: DOCTOR_PROBE.podName };

type CheckPorts = Pick<RecorderPorts, 'client' | 'stores' | 'log' | 'nowMs'> &
  ServerPorts & {
    ownNamespace: string;
    players: Pick<ServerRecords, 'findAnswering'>;
  };

interface Turn {
  atMs: number;
  /** Since when the game has not answered the admission server. */
  silentSinceMs?: number;
}

const isConfirmedSilent = ({ atMs, silentSinceMs = atMs }: Turn): boolean => atMs - silentSinceMs >= LEADER_NOTICES_MS;

export class WebhookCheck {
  /** The rounds that have failed since the path was last open. */
  #failures = 0;
  #successes = 0;
  #explanation = '';
  readonly #ports: CheckPorts;
  /** By the UIDs of workloads. */
  #turns = new Map<string | undefined, Turn>();
  /** The namespaces in which the webhook is not called. */
  #uncovered = new Set<string | undefined>();

  constructor(ports: CheckPorts) {
    this.#ports = ports;
  }

  /** Returns the function that stops it. */
  start(): () => void {
    // What an earlier term has found no longer holds.
    this.#failures = 0;
    this.#turns.clear();
    this.#uncovered.clear();
    return startLoop({
      log: this.#ports.log,
      failureMessage: 'failed to check the eviction webhook; retrying',
      isUrgent: true,
      list: () => [KEY],
      reconcile: (_, signal) => this.#runRound(signal),
    });
  }

  /** Whether a drain would call the webhook for the workload's pods. */
  covers = (workload: WorkloadOrGuard): boolean =>
    hasEvictionsReviewed(workload) && !this.#uncovered.has(workload.metadata.namespace);

  /** The cause and the remedy. Only a second failure is worth a write to every status. */
  explainFailure(workload: WorkloadOrGuard): string | undefined {
    return this.#failures > 1 && this.covers(workload) ? this.#explanation : undefined;
  }

  cannotReachGame({ metadata }: WorkloadOrGuard): boolean {
    const turn = this.#turns.get(metadata.uid);
    return turn !== undefined && isConfirmedSilent(turn);
  }

  async #runRound(signal: AbortSignal): Promise<Requeue> {
    const { nowMs } = this.#ports;
    const startMs = nowMs();
    const answers = await Promise.all(this.#chooseWorkloads().map((workload) => this.#probe(workload, signal)));
    const failure = answers.find((answer) => answer?.status === 500);
    // Other answers, such as those of an overloaded API server, say nothing about the path.
    const isOpen =
      answers.some((answer) => answer?.status === DOCTOR_PROBE.code || answer?.status === GAME_PROBE.code) ||
      !listWorkloadsAndGuards(this.#ports).some(this.covers);
    if (failure !== undefined) {
      this.#failures += 1;
      this.#successes = 0;
      await this.#explain(failure, nowMs() - startMs, signal);
    } else if (isOpen && ++this.#successes >= SUCCESSES_TO_REOPEN) this.#failures = 0;
    const isConfirming = failure === undefined ? this.#failures > 0 : this.#failures === 1;
    return { afterMs: isConfirming ? SHORT_INTERVAL_MS : INTERVAL_MS };
  }

  /** Those whose turn it is, and at least one that the webhook covers. */
  #chooseWorkloads(): WorkloadOrGuard[] {
    const { nowMs } = this.#ports;
    const all = listWorkloadsAndGuards(this.#ports).filter(hasEvictionsReviewed);
    const turnOf = ({ metadata }: WorkloadOrGuard): Turn =>
      this.#turns.get(metadata.uid) ?? { atMs: Number.MIN_SAFE_INTEGER };
    this.#turns = new Map(all.map((workload) => [workload.metadata.uid, turnOf(workload)]));
    this.#uncovered = new Set(
      all.map(({ metadata }) => metadata.namespace).filter((name) => this.#uncovered.has(name)),
    );
    // A query that went unanswered is repeated first.
    const rank = (workload: WorkloadOrGuard): number => {
      const turn = turnOf(workload);
      return turn.silentSinceMs === undefined || isConfirmedSilent(turn) ? turn.atMs : Number.MIN_SAFE_INTEGER;
    };
    all.sort((a, b) => rank(a) - rank(b));
    const due = all.filter((workload) => rank(workload) + INTERVAL_MS <= nowMs()).slice(0, WORKLOADS_PER_ROUND);
    return due.some(this.covers) ? due : [...due, ...all.filter(this.covers).slice(0, 1)];
  }

  async #probe(workload: WorkloadOrGuard, signal: AbortSignal): Promise<ApiError | undefined> {
    const { client, nowMs, players } = this.#ports;
    const { namespace, uid } = workload.metadata;
    const atMs = nowMs();
    const pod = players.findAnswering(workload)?.metadata.name;
    const annotations = pod === undefined ? undefined : { [GAME_PROBE.annotation]: pod };
    const metadata = { namespace, name: DOCTOR_PROBE.podName, annotations };
    const answer = await tryEviction(client, metadata, { timeoutMs: 2 * EVICTION_WEBHOOK_TIMEOUT_MS, signal });
    // Nobody has objected before the API server looked for the pod, or the namespace is being deleted.
    if (answer?.reason === 'notFound' || answer?.reason === 'forbidden') this.#uncovered.add(namespace);
    else this.#uncovered.delete(namespace);
    const isSilent = answer?.status === GAME_PROBE.code;
    this.#turns.set(uid, { atMs, ...(isSilent && { silentSinceMs: this.#turns.get(uid)?.silentSinceMs ?? atMs }) });
    return answer;
  }

  async #explain(failure: ApiError, elapsedMs: number, signal: AbortSignal): Promise<void> {
    const { client, log, ownNamespace: namespace } = this.#ports;
    const listed = await client.list(pods, { namespace, labelSelector: ADMISSION_PODS, signal }).catch(() => undefined);
    const hasTimedOut = elapsedMs >= EVICTION_WEBHOOK_TIMEOUT_MS;
    const explanation = explainWebhookFailure({ pods: listed?.items, hasTimedOut });
    if (this.#failures === 1 || explanation !== this.#explanation)
      log.warn({ problem: formatErrorLine(failure), explanation }, 'the API server cannot reach the admission server');
    this.#explanation = explanation;
  }
}
