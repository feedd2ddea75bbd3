/** The game model, with a state that can be written to a file and read back. */
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { isUp } from '../../model/game-stop/containers.ts';
import type { Draw } from '../../model/game-stop/draw.ts';
import type { GuardDraw } from '../../model/game-stop/guards/draw.ts';
import { versionOf } from '../../model/game-stop/guards/native.ts';
import { startCluster } from '../../model/game-stop/guards/start.ts';
import type { Holdfast } from '../../model/game-stop/holdfast.ts';
import { PLAIN, Script } from '../../model/game-stop/script.ts';
import type { World } from '../../model/game-stop/world.ts';
import { Random } from '../../model/random.ts';

/** How the model differs from its plain case. With `guarded`, a StatefulSet has the pods. */
export type Features = Partial<Draw> & { guarded?: true };

/** What people want. Under a guard, any revision but r1 is the StatefulSet's next version. */
export interface Wish {
  revision: string;
  replicas: number;
  /** A drain keeps evicting the pod with this UID. */
  evicts?: string;
}

export interface Recording {
  now: string;
  features: Features;
  wish: Wish;
  /** What is true of each game, by the UID of its pod. No key of a pod says this. */
  games: Record<string, Game & { players: number }>;
  revisions: Holdfast['revisions'];
  objects: KubernetesObject[];
}

interface Game {
  /** Its hook has saved, and nobody has played since. */
  isSaved: boolean;
  /** It has been stopped for the current wish. */
  wasStopped: boolean;
}

interface Model {
  world: World;
  revisions: Recording['revisions'];
  step(wish: Wish): Promise<void>;
  isReached(wish: Wish): boolean;
}

function startWorkload(features: Features): Model {
  const script = new Script(features);
  const { world, holdfast } = script;
  return {
    world,
    revisions: holdfast.revisions,
    async step({ revision, replicas, evicts }) {
      holdfast.workload = world.api.objects.get(holdfast.workload.metadata.name) as Holdfast['workload'];
      holdfast.target = revision;
      world.stable = holdfast.workload.status?.currentRevision ?? world.stable;
      script.edit({ replicas });
      world.tick();
      await holdfast.step();
      for (const pod of script.pods) if (pod.metadata.uid === evicts) await holdfast.evict(pod);
    },
    isReached: ({ revision }) => holdfast.plan?.reached === true && script.revisions.every((each) => each === revision),
  };
}

const GUARD = {
  owner: 'OrderedReady',
  pace: 'surge',
  replicas: 1,
  pullSeconds: 0,
  queryWhen: 'Always',
  editsGuards: false,
  hasRouter: false,
  night: 'none',
} as const;

function startGuard(features: Features): Model {
  const cluster = startCluster({ ...PLAIN, ...GUARD, ...features } as GuardDraw, new Random(1));
  cluster.setGuard('guard', {});
  const { world, native } = cluster;
  return {
    world,
    revisions: [],
    async step({ revision }) {
      native.version = Number(revision !== 'r1');
      await cluster.step();
    },
    isReached: () => native.isDone && cluster.pods.every((pod) => versionOf(pod) === native.version),
  };
}

const MAX_STEPS = 150;

/** For a test with the `manual` clock. */
export class Simulation {
  wish: Wish = { revision: 'r1', replicas: 1 };
  /** Each write that has stopped a running game. */
  readonly stops: { uid: string; players: number; isSaved: boolean }[] = [];
  readonly world: World;
  readonly #features: Features;
  readonly #model: Model;
  readonly #saved = new Set<string | undefined>();

  constructor(features: Features) {
    this.#features = features;
    this.#model = features.guarded ? startGuard(features) : startWorkload(features);
    this.world = this.#model.world;
    const { api } = this.world;
    api.onPodWrite = (before, after) => {
      this.world.noteWrite(before, after);
      if (!isUp(before, 'game') || (after && isUp(after, 'game'))) return;
      const uid = before.metadata.uid!;
      const players = this.world.serverOf(before).players.splice(0).length;
      this.stops.push({ uid, players, isSaved: this.#saved.delete(uid) });
    };
    const passedRuns = new Set<string | undefined>();
    api.server.listeners.push((_, __, object) => {
      if (object.kind !== 'HookRun') return;
      const { metadata, status } = object as HookRun;
      const hasSaved = status?.metricResults?.some(({ name, phase }) => name === 'save' && phase === 'Successful');
      if (!hasSaved || passedRuns.has(metadata.uid)) return;
      passedRuns.add(metadata.uid);
      const pod = api.pods.find((each) => each.metadata.uid === metadata.labels?.['holdfast.dev/pod-uid']);
      if (pod && this.world.serverOf(pod).players.length === 0) this.#saved.add(pod.metadata.uid);
    });
  }

  /** The new controller has nothing but the objects: no cache, no poller's memory and no state of a workflow. */
  static load({ now, features, wish, games, revisions, objects }: Recording): Simulation {
    const simulation = new Simulation(features);
    const { api } = simulation.world;
    api.nowMs = Date.parse(now);
    let uids = 0;
    api.server.newUid = () => `new-${++uids}`.padEnd(12, 'x');
    // A mark's attempt is a resourceVersion, so those must not start again.
    const versionOfObject = ({ metadata }: KubernetesObject) => Number(metadata.resourceVersion);
    for (const object of objects.toSorted((a, b) => versionOfObject(a) - versionOfObject(b))) {
      api.server.version = versionOfObject(object) - 1;
      api.update(object);
    }
    simulation.wish = wish;
    simulation.#model.revisions.splice(0, Number.POSITIVE_INFINITY, ...revisions);
    simulation.#saved.clear();
    for (const pod of api.pods) {
      const { players, isSaved } = games[pod.metadata.uid!]!;
      simulation.setPlayers(players, [pod]);
      if (isSaved) simulation.#saved.add(pod.metadata.uid);
    }
    return simulation;
  }

  save(): Recording {
    const { api } = this.world;
    const describe = (pod: Pod) => ({
      players: this.world.serverOf(pod).players.length,
      isSaved: this.#saved.has(pod.metadata.uid),
      wasStopped: this.stops.some(({ uid }) => uid === pod.metadata.uid),
    });
    const kinds = ['Pod', 'HookRun', 'GameDeployment', 'GameStatefulSet', 'StatefulSet', 'PlayerGuard'];
    const objects = [...kinds, 'ControllerRevision'].flatMap((kind) => api.list(kind));
    const json = JSON.stringify(objects);
    const templates = api.list('HookTemplate').filter(({ metadata }) => json.includes(`Name":"${metadata.name}"`));
    return {
      now: new Date(api.nowMs).toISOString(),
      features: this.#features,
      wish: this.wish,
      games: Object.fromEntries(api.pods.map((pod) => [pod.metadata.uid, describe(pod)])),
      revisions: this.#model.revisions.filter(({ name }) => api.objects.has(name) || name === this.wish.revision),
      objects: [...objects, ...templates, ...(this.#features.config ? api.list('ConfigMap') : [])],
    };
  }

  setPlayers(length: number, pods = this.world.api.pods): void {
    for (const pod of pods) {
      this.world.serverOf(pod).players = Array.from({ length }, () => ({ isCounted: false }));
      if (length > 0) this.#saved.delete(pod.metadata.uid);
    }
  }

  /** The wish is fulfilled, each server is Ready, and no hook runs. */
  get isDone(): boolean {
    const { api } = this.world;
    const serves = (pod: Pod) =>
      pod.metadata.uid !== this.wish.evicts &&
      pod.spec.containers.every(({ name }) => isUp(pod, name)) &&
      pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
    const isOver = ({ status }: HookRun) => status?.phase !== undefined && status.phase !== 'Running';
    return this.#model.isReached(this.wish) && api.pods.every(serves) && api.list<HookRun>('HookRun').every(isOver);
  }

  /** Returns whether the condition has come true. */
  async run(until: () => boolean, steps = MAX_STEPS): Promise<boolean> {
    for (let step = 0; step < steps; step += 1) {
      await this.#model.step(this.wish);
      if (until()) return true;
    }
    return false;
  }
}
