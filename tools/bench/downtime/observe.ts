/** Observes one rollout, with a player on each of its servers. */
import { setTimeout as delay } from 'node:timers/promises';
import { isReady, isTerminating } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { deployments, gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import { Player } from '../../devstack/arena/client.ts';
import type { Operator } from '../../devstack/operator.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { waitFor } from '../../devstack/wait.ts';
import { listDowntimeSeconds, type PodAnswers } from '../real-nodes/downtime.ts';
import { sum } from '../statistics.ts';
import { isWorkloadReady, NAMESPACE } from '../workloads.ts';
import { isDeployment, type Method, SERVERS } from './methods.ts';

export const REQUEST_INTERVAL_MS = 20;

export interface DowntimeObservation {
  /** Of each server. */
  downSeconds: number[];
  droppedConnections: number;
  /** From the start of `kubectl apply` until every server is ready and answers with the new version, and the status says so. */
  rolloutSeconds: number;
}

/** A pod and its player, who holds one connection and opens another when it is lost, whether the pod is ready or not. */
class Server {
  pod: Pod;
  /** From the last answer. */
  version: string | undefined;
  droppedConnections = 0;
  isWatched = true;
  readonly answeredAtMs: number[] = [];

  constructor(stack: Devstack, pod: Pod) {
    this.pod = pod;
    void this.#play(stack);
  }

  async #play(stack: Devstack): Promise<void> {
    let player: Player | undefined;
    while (this.isWatched) {
      const ip = this.pod.status?.podIP;
      try {
        if (ip) {
          player ??= await Player.connect(stack, ip);
          this.version = await player.send('version');
          this.answeredAtMs.push(performance.now());
        }
      } catch {
        if (player !== undefined) this.droppedConnections++;
        player = undefined;
      }
      await delay(REQUEST_INTERVAL_MS);
    }
    player?.close();
  }
}

/** The servers of one workload, with those that have gone since the first `refresh`. */
class Servers {
  readonly #byUid = new Map<string | undefined, Server>();
  readonly #operator: Operator;
  readonly #method: Method;

  constructor(operator: Operator, method: Method) {
    this.#operator = operator;
    this.#method = method;
  }

  all(): Server[] {
    return [...this.#byUid.values()];
  }

  /** Returns the servers whose pods exist. */
  async refresh(): Promise<Server[]> {
    const { cluster, stack } = this.#operator;
    const { items } = await cluster.list(pods, { namespace: NAMESPACE, labelSelector: `app=${this.#method}` });
    const existing = items.map((pod) => {
      const server = this.#byUid.get(pod.metadata.uid) ?? new Server(stack, pod);
      this.#byUid.set(pod.metadata.uid, Object.assign(server, { pod }));
      return server;
    });
    for (const server of this.all()) if (!existing.includes(server)) server.isWatched = false;
    return existing;
  }

  /** Without a `version`, any answer counts. @throws Error with the state of each server, for `waitFor` to quote. */
  async checkRolledOut(version?: string): Promise<boolean> {
    const servers = (await this.refresh()).filter(({ pod }) => !isTerminating(pod));
    const isUpdated = (server: Server): boolean =>
      isReady(server.pod) && server.version !== undefined && server.version === (version ?? server.version);
    if (servers.length === SERVERS && servers.every(isUpdated)) return this.#isReportedComplete();
    throw new Error(servers.map(describeServer).join('; ') || 'no pods');
  }

  [Symbol.dispose](): void {
    for (const server of this.all()) server.isWatched = false;
  }

  /** What `kubectl rollout status` and `kubectl wait --for=condition=Ready` wait for. */
  async #isReportedComplete(): Promise<boolean> {
    const { cluster } = this.#operator;
    const ref = { namespace: NAMESPACE, name: this.#method };
    if (!isDeployment(this.#method)) return isWorkloadReady(await cluster.get(gameDeployments, ref));
    const { status } = await cluster.get(deployments, ref);
    return [status?.replicas, status?.updatedReplicas, status?.availableReplicas].every((count) => count === SERVERS);
  }
}

const describeServer = ({ pod, version = 'nothing' }: Server): string =>
  `${pod.metadata.name} on ${pod.spec.nodeName ?? 'no node'} is ${isReady(pod) ? 'ready' : 'not ready'} and answered ${version}`;

/** `update` changes the image to `version`. It is called once the workload is at rest. */
export async function observeUpdate(
  operator: Operator,
  { method, version, timeoutMs }: { method: Method; version: number; timeoutMs: number },
  update: () => Promise<void>,
): Promise<DowntimeObservation> {
  using servers = new Servers(operator, method);
  await waitFor(() => servers.checkRolledOut(), { what: `an answer from each server of ${method}`, timeoutMs });
  const before = new Set(servers.all());
  const started = performance.now();
  await update();
  await waitFor(() => servers.checkRolledOut(String(version)), { what: `the rollout of ${method}`, timeoutMs });
  const rolloutSeconds = (performance.now() - started) / 1000;
  await waitFor(async () => (await servers.refresh()).length === SERVERS, { what: 'the deletion of the old pods' });
  const fateOf = (server: Server): PodAnswers['fate'] => {
    if (!before.has(server)) return 'created';
    return server.isWatched ? 'kept' : 'deleted';
  };
  const answers = servers.all().map((server) => ({ fate: fateOf(server), answeredAtMs: server.answeredAtMs }));
  if (!isDeployment(method) && answers.some(({ fate }) => fate !== 'kept'))
    throw new Error(`${method} has replaced a pod`);
  const droppedConnections = sum(servers.all().map((server) => server.droppedConnections));
  return { downSeconds: listDowntimeSeconds(answers), droppedConnections, rolloutSeconds };
}
