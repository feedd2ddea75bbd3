/** A simulated GameDeployment with `fleet` and a host port, and the leader and the players that act on its pods. */
import { claimExpiresAtMs, isClaimed, isFree, isOpen, isReserved } from '../../../core/claims/claim.ts';
import { getHostPorts } from '../../../core/pods/host-ports.ts';
import { buildReadinessGateOnPatch } from '../../../core/pods/in-place/patches.ts';
import { canOpenReadinessGate } from '../../../core/pods/in-place/state.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { newPod, type Revision } from '../../../core/pods/new-pod.ts';
import { isActive, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import { hasController } from '../../../core/util/ownership.ts';
import { planGameDeployment } from '../../../core/workload/plan/game-deployment/planner.ts';
import { resolveBudgets } from '../../../core/workload/plan/limits.ts';
import type { Move, Plan } from '../../../core/workload/plan/types.ts';
import type { GameDeployment, GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type ModelEnvironment, type ModelObservation, ModelWorkload } from '../desired-state.ts';
import { REVISIONS, STABLE_REVISION } from '../fixtures.ts';
import { RandomHooks } from '../hook-results.ts';
import { advancePod } from '../kubelet.ts';
import { Random } from '../random.ts';
import { applyPatch } from '../writes.ts';
import { ModelGames } from './games.ts';
import type { FleetChecker } from './invariants.ts';
import { ModelLeader, sendPatch } from './leader.ts';
import { ModelNodes } from './nodes.ts';
import { checkPlaces } from './places.ts';
import { ModelPlayers } from './players.ts';

const MAX_REPLICAS = 6;
const FREQUENT_MOVES = ['create', 'delete', 'mark'];

/** r5 changes an image and the CPU. r6 differs from r1 only in the CPU. */
function toFleetRevision({ name, number, template }: Revision): Revision {
  const [game, side] = template.spec.containers;
  const resources = { requests: { cpu: name === 'r5' || name === 'r6' ? '2' : '1' } };
  const containers = [{ ...game!, resources, ports: [{ name: 'players', containerPort: 7000 }] }, side!];
  const metadata = { annotations: { map: template.metadata?.annotations?.map ?? '' } };
  return { name, number, template: { metadata, spec: { ...template.spec, containers } } };
}

const FLEET_REVISIONS = new Map(REVISIONS.map((revision) => [revision.name, toFleetRevision(revision)]));

const isUnselected = ({ metadata }: Pod): boolean => metadata.labels?.app === 'other';

export class ModelFleet extends ModelWorkload<GameDeployment> {
  override readonly revisions = FLEET_REVISIONS;
  readonly players: ModelPlayers;
  readonly nodes: ModelNodes;
  protected workload: GameDeployment;
  readonly #checker: FleetChecker;
  readonly #leader: ModelLeader;
  readonly games: ModelGames | undefined;
  /** The simulation fixes its own generator during a wave without faults. */
  readonly #random: Random;
  #updateRevision = STABLE_REVISION;
  #hasFaults = true;
  lastPlan: Plan | undefined;

  /** With `gamesRandom`, the games use the Agones SDK. */
  constructor(env: ModelEnvironment, checker: FleetChecker, gamesRandom?: Random) {
    super(env);
    const { api, random } = env;
    this.#checker = checker;
    this.#random = new Random(random.below(1_000_000));
    this.nodes = new ModelNodes(api);
    api.nodeModel = this.nodes;
    this.#leader = new ModelLeader(api, checker);
    this.players = new ModelPlayers(api, checker, this.#random);
    this.games = gamesRandom && new ModelGames(api, checker, this.players, gamesRandom);
    if (this.games) this.nodes.passesProbe = this.games.passesProbe;
    const hooks = this.installHooks(new RandomHooks(random, { hooked: 0.5, before: 0.8, after: 0.4 }));
    const spec = {
      ...hooks,
      disableReadinessGate: random.chance(0.2),
      hostPorts: [{ name: 'players', from: 7000, to: 7063 }],
      template: FLEET_REVISIONS.get(STABLE_REVISION)!.template,
      updateStrategy: { inPlaceUpdateStrategy: this.randomInPlaceStrategy() },
    };
    const metadata = { name: 'match', uid: 'match' };
    this.workload = { kind: 'GameDeployment', metadata, spec: { ...spec, selector: {} } } as unknown as GameDeployment;
    this.edit();
  }

  /** Whether the last plan has reached its allowance. */
  get isReached(): boolean {
    return this.lastPlan?.reached === true;
  }

  setSpec(changes: Partial<GameDeploymentSpec>): void {
    this.workload = { ...this.workload, spec: { ...this.spec, ...changes } };
    this.recordSpec();
  }

  edit(): void {
    const { api, random } = this.env;
    const replicas = random.chance(0.1) ? 0 : 1 + random.below(MAX_REPLICAS);
    const expires = this.spec.preDeleteUpdateStrategy !== undefined && random.chance(0.5);
    const type = random.pick([
      'InplaceUpdate',
      'InplaceUpdate',
      'RollingUpdate',
      'RollingUpdate',
      'HotPatchUpdate',
    ] as const);
    this.setSpec({
      replicas,
      fleet: {
        maxPods: random.chance(0.2) ? random.below(8) : replicas + random.below(10),
        ...(expires && { claimSeconds: 8 }),
        claimsPerPod: random.pick([undefined, undefined, undefined, 1, 3, 8]),
      },
      // The SDK allows no update in place.
      updateStrategy: {
        ...this.spec.updateStrategy,
        type: this.games ? 'RollingUpdate' : type,
        ...this.randomBudgets(),
      },
      scaleStrategy: { podsToDelete: [...api.pods.keys()].filter(() => random.chance(0.15)) },
    });
  }

  /** Starts or advances a rollout, or aborts it. */
  override advanceRollout(): void {
    const { random } = this.env;
    if (random.chance(0.25)) {
      this.setAllowance({ revision: STABLE_REVISION, partition: 0, paused: false });
      return;
    }
    const revision = random.pick([...this.revisions.keys()])!;
    this.#updateRevision = revision;
    const split =
      revision === STABLE_REVISION ? { partition: 0 } : this.orCanaryPods(random.pick(['0%', '0%', '50%', '80%'])!);
    this.setAllowance({ revision, ...split, paused: random.chance(0.1) });
  }

  /** Each kind of update must be able to complete: of images, of metadata, of resources, and by recreation. */
  override allowFinalRevision(): void {
    this.rollOut(this.#random.pick(['r2', 'r4', 'r5', 'r6', 'r7'])!, 0);
  }

  rollOut(revision: string, partition: number | string, paused = false): void {
    this.#updateRevision = revision;
    this.setAllowance({ revision, partition, paused });
  }

  /** Also takes a pod's owner away, or the labels that the selector matches. */
  override injectDisruption(): void {
    const { api, random } = this.env;
    const pod = random.pick([...api.pods.values()].filter((each) => hasController(each) && !isUnselected(each)));
    const metadata = random.chance(0.5) ? { ownerReferences: [] } : { labels: { app: 'other' } };
    if (pod === undefined || random.chance(0.5)) super.injectDisruption();
    else api.put(pod.metadata.name, applyPatch(pod, { metadata }));
  }

  override stopFaults(): void {
    super.stopFaults();
    this.#hasFaults = false;
    this.nodes.repair();
  }

  override stepOthers(): void {
    const { api } = this.env;
    const faults = this.#hasFaults ? this.#random : undefined;
    for (const pod of [...api.pods.values()]) {
      // A user deletes the pods that the workload has let go.
      if (isUnselected(pod) && !hasController(pod)) api.put(pod.metadata.name, undefined);
      else if (!faults?.chance(0.4)) advancePod(api, pod, this.#random);
    }
    this.#lead(faults);
    if (faults) this.players.stepAtRandom();
    this.games?.step(this.#hasFaults);
    if (faults?.chance(0.02)) this.nodes.disturb(faults, this.spec.hostPorts![0]!);
    this.nodes.evictFromLostNodes();
    // A random command rarely finds the hook of a claimed pod.
    const asked = [...api.pods.values()].find((pod) => isClaimed(pod) && getMoveMark(pod) !== undefined);
    if (asked && faults?.chance(0.1)) this.fakeHooks?.sendCommand('abort', asked.metadata.name, api.nowMs);
  }

  #lead(faults?: Random): void {
    const { api } = this.env;
    // The leader has decided on these, and sees its own patches only in its next step.
    const pods = [...api.pods.values()];
    const context = { workload: this.workload, nodes: this.nodes, checker: this.#checker, pods, nowMs: api.nowMs };
    if (this.#leader.step(this.workload, this.nodes, faults))
      for (const pod of api.pods.values()) checkPlaces(pod, context);
  }

  /** Claims the pod just before the write arrives. Some pods must first start, or finish their update, and be offered. */
  override raceWith({ act, pod: name }: Move): void {
    const { api } = this.env;
    if (this.#hasFaults) this.games?.raceWith(act, api.pods.get(name));
    const target = api.pods.get(name);
    const isRare = !FREQUENT_MOVES.includes(act) || (target !== undefined && isOpen(target));
    if (!this.#hasFaults || !this.#random.chance(isRare ? 0.4 : 0.1)) return;
    for (let step = 0; step < 8 && api.pods.has(name) && !this.players.claim(api.pods.get(name)); step += 1) {
      // Every replica opens readiness gates, without a move.
      const pod = api.pods.get(name)!;
      if (canOpenReadinessGate(pod, api.nowMs)) sendPatch(api, name, buildReadinessGateOnPatch(pod, api.nowMs));
      advancePod(api, api.pods.get(name)!, this.#random);
      this.#lead();
    }
    // A move that was planned for an unready pod then looks valid again.
    const pod = api.pods.get(name);
    if (pod && isActive(pod) && isClaimed(pod) && this.#random.chance(0.5)) this.players.restartOneContainer(pod);
  }

  plan({ pods, ...observation }: ModelObservation): Plan {
    const own = pods.filter((pod) => !isUnselected(pod));
    const released = pods.filter((pod) => isUnselected(pod) && !hasController(pod));
    const input = {
      ...this.planInput({ ...observation, pods: own }),
      updateRevision: this.#updateRevision,
      orphans: own.filter((pod) => !hasController(pod)),
      unselected: pods.filter((pod) => isUnselected(pod) && hasController(pod)),
      nodes: this.nodes.summaries(),
      findOtherPortUsers: (port: number) => released.filter((pod) => getHostPorts(pod).players === port),
      seed: String(this.#random.next()),
    };
    const plan = planGameDeployment(input);
    this.#checker.recordPlan(input, plan.moves);
    return plan;
  }

  /** Writes the fields of the status that the offer loop reads. */
  override report(plan: Plan): void {
    super.report(plan);
    this.lastPlan = plan;
    const reason = this.target === this.#updateRevision ? 'RolloutProgressing' : 'RolloutAborted';
    const status = {
      ...this.workload.status,
      currentRevision: STABLE_REVISION,
      updateRevision: this.#updateRevision,
      updateStrategy: { partition: plan.resolved.partition },
      conditions: [{ type: 'Progressing', reason }],
      fleet: plan.counts.fleet,
    } as GameDeployment['status'];
    this.workload = { ...this.workload, status };
  }

  /** A hook protects players, and cannot reach a game that has exited or whose node is lost. */
  protected override needsHook(pod: Pod, { act }: Move): boolean {
    if (act !== 'delete') return true;
    if (isClaimed(pod)) return !this.nodes.isDown(pod);
    return isReady(pod) && !this.env.api.wasUnreachableSince(pod.spec.nodeName ?? '', 0);
  }

  newPod(name: string, revision: Revision): Pod {
    const pod = newPod(this.workload, revision, name);
    const spec = this.games ? { ...pod.spec, restartPolicy: 'Never' } : pod.spec;
    return { ...pod, spec, status: { phase: 'Pending' } };
  }

  protected getLimits() {
    const { replicas = 1, updateStrategy = {}, fleet, scaleStrategy } = this.spec;
    return {
      replicas,
      ...resolveBudgets(updateStrategy, replicas),
      maxPods: fleet?.maxPods,
      listed: scaleStrategy?.podsToDelete ?? [],
    };
  }

  override isConverged(): boolean {
    const pods = [...this.env.api.pods.values()];
    return pods.every((pod) => isActive(pod) && this.games?.agreesWith(pod) !== false) && this.isComplete(pods);
  }

  /**
   * The buffer is as full as `maxPods` allows, and has only free or reserved pods of the target revision. They are on nodes that stay,
   * unless there is no room for a replacement.
   */
  protected isComplete(active: Pod[]): boolean {
    const { nowMs } = this.env.api;
    const { replicas = 1, fleet, scaleStrategy } = this.spec;
    const isFull = active.length >= fleet!.maxPods;
    const isWanted = (pod: Pod): boolean =>
      isClaimed(pod)
        ? claimExpiresAtMs(pod, fleet) > nowMs
        : isFree(pod) && revisionOf(pod) === this.target && (isFull || !this.nodes.isLeaving(pod.spec.nodeName));
    const isListed = ({ metadata }: Pod) => scaleStrategy?.podsToDelete?.includes(metadata.name);
    const claimed = active.filter(isClaimed).length;
    const reserved = active.filter(
      (pod) => isReserved(pod) && revisionOf(pod) === this.target && !this.nodes.isLeaving(pod.spec.nodeName),
    ).length;
    const buffer = Math.max(0, Math.min(replicas - reserved, fleet!.maxPods - claimed));
    return active.every(isWanted) && !active.some(isListed) && active.length === claimed + buffer;
  }
}
