/** The pods and what changes them besides the allocator: the real offer loop, kubelets, people and a crude planner. */
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aPod, aWorkload, iso } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import { ModelLeader } from '../fleet/leader.ts';
import { ModelNodes } from '../fleet/nodes.ts';
import { isRunning, stateOf } from './invariants.ts';
import type { Surroundings } from './replica.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];
const CLAIMS_PER_POD = [undefined, undefined, 1, 2, 3, 8];
const OWNER = { apiVersion: 'v1', kind: 'GameDeployment', name: 'lobby', uid: 'uid-lobby', controller: true };

export class Fleet {
  readonly nodes: ModelNodes;
  readonly #world: Surroundings;
  readonly #leader: ModelLeader;
  #claimsPerPod: number | undefined;
  #revision = 1;

  constructor(world: Surroundings) {
    this.#world = world;
    this.nodes = new ModelNodes(world.api);
    this.#leader = new ModelLeader(world.api, world.checker);
    this.#claimsPerPod = world.random.pick(CLAIMS_PER_POD);
  }

  get pods(): Pod[] {
    return [...this.#world.api.pods.values()];
  }

  lead(isLagging: boolean): void {
    const workload = aWorkload({ fleet: { maxPods: 99, claimsPerPod: this.#claimsPerPod } });
    const status = { currentRevision: `r${this.#revision}`, updateRevision: `r${this.#revision}` };
    this.#leader.step(
      { ...workload, status } as GameDeployment,
      this.nodes,
      isLagging ? this.#world.random : undefined,
    );
  }

  /** Takes the first unused name, so that only the UID tells some pods apart. */
  addPod(): void {
    const { api, random } = this.#world;
    let index = 0;
    while (api.pods.has(`pod-${index}`)) index += 1;
    const node = random.pick(NODES.filter((name) => !this.nodes.isLeaving(name)));
    const pod = aPod(`r${this.#revision}`, `pod-${index}`).node(node).build();
    this.#update(pod, { metadata: { uid: `uid-${api.version}`, ownerReferences: [OWNER] } });
  }

  /** Removes the pods that have ended and the idle ones that are of no more use, and makes the others Ready. */
  tidy(chance: number): void {
    const { api, random } = this.#world;
    for (const pod of this.pods.filter(() => random.chance(chance))) {
      const hasRestarted = pod.status!.containerStatuses![0]!.restartCount > 0;
      const isSpent =
        hasRestarted || revisionOf(pod) !== `r${this.#revision}` || this.nodes.isLeaving(pod.spec.nodeName);
      if (!isRunning(pod) || (isSpent && stateOf(pod) !== 'claimed')) api.put(pod.metadata.name, undefined);
      else if (pod.status?.conditions?.at(-1)?.status === 'False') this.#setReady(pod, 'True');
    }
  }

  disturb(): void {
    const { api, random } = this.#world;
    const pod = random.pick(this.pods.filter(isRunning));
    const roll = random.next();
    if (roll < 0.02) this.#claimsPerPod = random.pick(CLAIMS_PER_POD);
    else if (roll < 0.04) this.#revision += 1;
    // One node always stays.
    else if (roll < 0.08) this.nodes.set(random.pick(NODES.slice(1))!, random.pick(['cordoned', undefined]));
    else if (pod === undefined || roll > 0.5) return;
    else if (roll < 0.1) api.put(pod.metadata.name, undefined);
    else if (roll < 0.12) this.#update(pod, { metadata: { deletionTimestamp: iso(api.nowMs) } });
    else if (roll < 0.14) this.#update(pod, { status: { phase: 'Succeeded' } });
    else if (roll < 0.17) this.#restart(pod);
    else this.#setReady(pod, roll < 0.2 ? 'False' : 'True');
  }

  #restart(pod: Pod): void {
    const { api, checker } = this.#world;
    const [game] = pod.status!.containerStatuses!;
    const lastState = { terminated: { exitCode: 1, finishedAt: iso(api.nowMs) } };
    const containerStatuses = [{ ...game, restartCount: game!.restartCount + 1, lastState }];
    checker.recordRestart(pod);
    this.#setReady(merge(pod, { status: { containerStatuses } }) as Pod, 'False');
  }

  #setReady(pod: Pod, status: 'True' | 'False'): void {
    this.#update(withCondition(pod, conditionAt('Ready', status, this.#world.api.nowMs)), {});
  }

  #update(pod: Pod, patch: object): void {
    this.#world.api.put(pod.metadata.name, merge(pod, patch) as Pod);
  }
}
