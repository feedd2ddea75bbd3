/** One pod: the real sidecar, a game that calls it at random, and the kubelet's files and readiness probe. */
import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { CounterUpdateSchema, ListSchema } from '../../../../apps/agones-sdk/generated/values_pb.ts';
import { Sidecar } from '../../../../apps/agones-sdk/sidecar.ts';
import { SDK_PORTS } from '../../../../core/pods/agones-sdk.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { conditionAt, withCondition } from '../../api-server.ts';
import type { Surroundings } from '../replica.ts';
import type { JoinChecker } from './invariants.ts';
import { Calls, type Ledger } from './ledger.ts';
import { LOCK, type Values } from './pods.ts';
import { timeOf, type Watch } from './watch.ts';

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
  readonly #watch: Watch;
  /** The keys whose latest call has no answer yet. The game waits for that. */
  #awaited = new Set<string>();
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
    this.#watch = world.checker.addWatch(name);
    this.#start(this.#pod);
  }

  get #pod(): Pod {
    return this.#world.api.pods.get(this.name)!;
  }

  /** The kubelet needs a while to restart it, and has updated the files by then. */
  kill(): void {
    this.#process.hasCrashed = true;
    this.#sidecar = undefined;
    this.#watch.close();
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
    else if (roll < 0.95) this.#allocate(sidecar);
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
    if (this.#awaited.has(key)) return;
    const end = this.#ledger.beginCount(key, count, next);
    void this.#await(key, sidecar.updateCounter(create(CounterUpdateSchema, { name: key, ...update })), end);
  }

  checkQuiet(): void {
    const sidecar = this.#sidecar!;
    this.#ledger.checkQuiet(readView(sidecar), sidecar.get().objectMeta!.labels[LOCK], this.#pod);
    this.#watch.checkQuiet();
    if (this.#awaited.size > 0) this.#world.checker.report(`a call of ${this.name} is never answered`);
    if (this.#lastReady) this.#world.checker.checkEnded(this.#lastReady.ended, this.#lastReady.by !== sidecar);
  }

  #changePlayers(sidecar: Sidecar): void {
    const { random } = this.#world;
    const { values, capacity } = readView(sidecar).lists.players;
    const adds = values.length < capacity && random.chance(0.3);
    const value = adds ? `guest-${++this.#guests}` : random.pick(values);
    if (value === undefined || this.#awaited.has('players')) return;
    const next = adds ? [...values, value] : values.filter((each) => each !== value);
    const end = this.#ledger.beginPlayer(value, adds);
    const call = random.chance(0.5)
      ? sidecar.updateList(create(ListSchema, { name: 'players', values: next }), ['values'])
      : sidecar[adds ? 'addListValue' : 'removeListValue']('players', value);
    void this.#await('players', call, end);
  }

  async #await(key: string, call: Promise<unknown>, end: (isDone: boolean) => void): Promise<void> {
    const { checker } = this.#world;
    const awaited = this.#awaited.add(key);
    const code = await call.then(
      () => undefined,
      (error) => ConnectError.from(error).code,
    );
    awaited.delete(key);
    if (code === Code.OutOfRange) checker.seen.add('the game loses the last seat');
    else if (code === Code.Unavailable) checker.seen.add('the game gets no seat without the API server');
    else if (code !== undefined) checker.report(`a change of ${key} gets code ${code}`);
    end(code === undefined);
  }

  #allocate(sidecar: Sidecar): void {
    const before = timeOf(sidecar.get());
    void sidecar.allocate();
    if (timeOf(sidecar.get()) !== before) this.#watch.own.add(timeOf(sidecar.get()));
  }

  /** The game is slow now and then. */
  async #readWatch(sidecar: Sidecar): Promise<void> {
    const { network, random } = this.#world;
    this.#watch.open(sidecar.get());
    for await (const server of sidecar.watch(new AbortController().signal)) {
      if (sidecar !== this.#sidecar) return;
      this.#watch.checkChange(server);
      if (network.faultChance > 0 && random.chance(0.05))
        await new Promise<void>((resolve) => network.after(random.below(1_000), resolve));
    }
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
    this.#awaited = new Set();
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
    void this.#readWatch(this.#sidecar);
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
