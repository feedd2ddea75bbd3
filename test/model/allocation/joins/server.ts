/** One pod: the real sidecar, a game that calls it at random, and the kubelet's files and readiness probe. */
import { create } from '@bufbuild/protobuf';
import { CounterUpdateSchema, ListSchema } from '../../../../apps/agones-sdk/generated/values_pb.ts';
import { Sidecar } from '../../../../apps/agones-sdk/sidecar.ts';
import { SDK_PORTS } from '../../../../core/pods/agones-sdk.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { conditionAt, withCondition } from '../../api-server.ts';
import type { Surroundings } from '../replica.ts';
import type { JoinChecker } from './invariants.ts';
import { Calls, type Ledger } from './ledger.ts';
import { LOCK, type Values } from './pods.ts';

const MAX_FILE_LAG_MS = 1_500;
export const SETTINGS = {
  ...{ fleet: 'lobby', listName: 'matches', claimsPerPod: 1, ports: SDK_PORTS, directory: '' },
  health: { disabled: true, periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 5 },
};

export class Server {
  readonly name: string;
  failsProbe = false;
  readonly #world: Surroundings<JoinChecker>;
  readonly #ledger: Ledger;
  #process = { hasCrashed: false };
  #sidecar: Sidecar | undefined;
  #restartsAtMs = 0;
  #filesVersion = 0;
  /** The latest version of the pod that a response or the files have brought. */
  #givenVersion = 0;
  #hasShutDown = false;
  #lastReady: { ended: ReturnType<JoinChecker['recordReady']>; by: Sidecar } | undefined;
  #guests = 0;

  constructor(world: Surroundings<JoinChecker>, name: string) {
    this.name = name;
    this.#world = world;
    this.#ledger = world.checker.addLedger(this.#pod);
    this.#start(this.#pod);
  }

  get #pod(): Pod {
    return this.#world.api.pods.get(this.name)!;
  }

  /** The kubelet needs a while to restart it, and has updated the files by then. */
  kill(): void {
    this.#process.hasCrashed = true;
    this.#sidecar = undefined;
    this.#restartsAtMs = this.#world.api.nowMs + MAX_FILE_LAG_MS;
  }

  tick(): void {
    const { api, random } = this.#world;
    const sidecar = this.#sidecar;
    if (sidecar === undefined) {
      if (api.nowMs >= this.#restartsAtMs) this.#start(this.#pod);
      return;
    }
    const untilMs = api.nowMs - (random.chance(0.15) ? random.below(MAX_FILE_LAG_MS) : MAX_FILE_LAG_MS);
    const latest = api.history.findLast(({ name, atMs }) => name === this.name && atMs <= untilMs);
    sidecar.tick(latest && latest.version > this.#filesVersion ? this.#toFiles(latest.pod!) : undefined);
    this.#ledger.checkView(readView(sidecar));
    const status = sidecar.isServing && !this.failsProbe ? 'True' : 'False';
    if (this.#pod.status!.conditions!.find(({ type }) => type === 'Ready')?.status !== status && random.chance(0.5))
      api.put(this.name, withCondition(this.#pod, conditionAt('Ready', status, api.nowMs)));
  }

  /** One call of the game. */
  play(): void {
    const { random } = this.#world;
    const sidecar = this.#sidecar;
    if (sidecar === undefined || this.#hasShutDown) return;
    const roll = random.next();
    if (roll < 0.2) this.count('score');
    else if (roll < 0.4) this.count('seats');
    else if (roll < 0.6) this.#changePlayers(sidecar);
    else if (roll < 0.8) this.#unlock(sidecar);
    else if (roll < 0.91) this.ready();
    else if (roll < 0.95) void sidecar.allocate();
    else if (roll < 0.99) void sidecar.reserve(BigInt(random.below(3)));
    else {
      this.#hasShutDown = true;
      sidecar.shutdown();
    }
  }

  ready(): void {
    const by = this.#sidecar!;
    const ended = this.#world.checker.recordReady(this.name, by.get().objectMeta!.annotations, this.#givenVersion);
    this.#lastReady = { ended, by };
    by.ready();
  }

  /** The score mostly rises, and seats are mostly given back. */
  count(key: 'seats' | 'score'): void {
    const { random } = this.#world;
    const sidecar = this.#sidecar!;
    const { count, capacity } = readView(sidecar).counters[key];
    const next = random.chance(key === 'score' ? 0.7 : 0.2) ? Math.min(capacity, count + 1) : random.below(count);
    const update = random.chance(0.5) ? { count: BigInt(next) } : { countDiff: BigInt(next - count) };
    this.#ledger.recordCount(key, count, next);
    sidecar.updateCounter(create(CounterUpdateSchema, { name: key, ...update }));
  }

  checkQuiet(): void {
    const sidecar = this.#sidecar!;
    this.#ledger.checkQuiet(readView(sidecar), sidecar.get().objectMeta!.labels[LOCK], this.#pod);
    if (this.#lastReady) this.#world.checker.checkEnded(this.#lastReady.ended, this.#lastReady.by !== sidecar);
  }

  #changePlayers(sidecar: Sidecar): void {
    const { random } = this.#world;
    const { values, capacity } = readView(sidecar).lists.players;
    const adds = values.length < capacity && random.chance(0.3);
    const value = adds ? `guest-${++this.#guests}` : random.pick(values);
    if (value === undefined) return;
    const next = adds ? [...values, value] : values.filter((each) => each !== value);
    this.#ledger.recordPlayers(values, next);
    if (random.chance(0.5)) sidecar.updateList(create(ListSchema, { name: 'players', values: next }), ['values']);
    else if (adds) sidecar.addListValue('players', value);
    else sidecar.removeListValue('players', value);
  }

  #unlock(sidecar: Sidecar): void {
    const { labels, annotations } = sidecar.get().objectMeta!;
    if (labels[LOCK] === 'true') return;
    this.#ledger.recordUnlock(annotations, this.#givenVersion);
    sidecar.set('labels', 'open', 'true');
  }

  #start(pod: Pod): void {
    const { api, network, checker } = this.#world;
    const calls = new Calls();
    this.#ledger.calls = calls;
    this.#process = { hasCrashed: false };
    const send = network.connectSidecar(this.#process, this.name, (before, after) => {
      this.#ledger.checkSidecarPatch(calls, before, after);
      checker.checkSidecarPatch(after, this.#hasShutDown);
    });
    const patch = async (body: object) => {
      const answer = await send(body);
      this.#givenVersion = Math.max(this.#givenVersion, Number(answer?.metadata.resourceVersion ?? 0));
      return answer;
    };
    const first = { ...this.#toFiles(pod), status: { podIPs: [{ ip: '192.0.2.1' }] } };
    this.#sidecar = new Sidecar(SETTINGS, first, { patch, nowMs: () => api.nowMs, log: () => {} });
  }

  #toFiles({ metadata: { name, namespace, uid, labels, annotations, resourceVersion } }: Pod): Pod {
    this.#filesVersion = Number(resourceVersion);
    this.#givenVersion = Math.max(this.#givenVersion, this.#filesVersion);
    return { metadata: { name, namespace, uid, labels, annotations }, spec: { containers: [] } };
  }
}

function readView(sidecar: Sidecar): Values {
  const { counters, lists } = sidecar.get().status!;
  const read = (key: string) => ({ count: Number(counters[key]!.count), capacity: Number(counters[key]!.capacity) });
  const players = { values: lists.players!.values, capacity: Number(lists.players!.capacity) };
  return { counters: { seats: read('seats'), score: read('score') }, lists: { players } };
}
