/** The product's records of stops, wired to the world. Its loops run on the test's clock. */
import { vi } from 'vitest';
import type { StoreRecord } from '../../../../activities/ports.ts';
import { createRecordStore } from '../../../../activities/records/store.ts';
import type { AuditRecord } from '../../../../crds/audit-record.ts';
import type { KubernetesObject } from '../../../../crds/kubernetes.ts';
import { auditRecords } from '../../../../kubernetes/resource-types.ts';
import { startRecordRun } from '../../../../workers/records/deliver.ts';
import { RECORD_INDEXES } from '../../../../workers/records/settle.ts';
import { keepRecords, type RecordPorts } from '../../../../workers/records/task.ts';
import { FakeClient, isWrite, type Request } from '../../../support/fixtures/fake-client.ts';
import { Random } from '../../random.ts';
import { LOST, Watch } from '../connection.ts';
import type { World } from '../world.ts';
import { RecordJudge } from './judge.ts';
import { Requesters } from './requesters.ts';
import { Stops, type Witness } from './stops.ts';
import { Temporal } from './temporal.ts';

const OWN_NAMESPACE = 'holdfast';
/** Longer than a cache lags and a loop backs off. */
const MIN_QUIET_MS = 50_000;
/** Longer than any grace period. */
const MAX_QUIET_MS = 900_000;
const QUIET_STEP_MS = 10_000;

export type LeaderPorts = Pick<RecordPorts, 'stores' | 'guardStores' | 'playersOf'>;

export class RecordKeeper {
  readonly store: StoreRecord;
  readonly temporal: Temporal;
  readonly #world: World;
  readonly #random: Random;
  readonly #stops: Stops;
  readonly #requesters: Requesters;
  readonly #watch: Watch<AuditRecord>;
  readonly #problems: string[] = [];
  readonly #ports;
  #leaderPorts?: LeaderPorts;
  #endTerm?: () => void;

  constructor(world: World, witness: Witness) {
    const { api } = world;
    this.#world = world;
    this.#random = new Random(world.random.below(1_000_000));
    this.#stops = new Stops(world, witness);
    this.#requesters = new Requesters(world, this.#random);
    this.temporal = new Temporal(world, this.#random);
    this.#watch = new Watch(world, auditRecords, { indexes: RECORD_INDEXES });
    const client = new FakeClient(api.server, async (request, handle) => this.#send(request, handle));
    const patch = client.patch.bind(client);
    // The fake API server has no field managers, so its own apply neither creates an object nor removes a field.
    client.patch = (type, ref, change, options) =>
      change.kind === 'apply'
        ? client.send({ verb: 'patch', plural: type.plural, name: ref.name }, () => this.#apply(change.body) as never)
        : patch(type, ref, change, options);
    const warn = ({ problem = '' }: { problem?: string }, message: string) =>
      /lost|unavailable/.test(problem) || this.#problems.push(`${message}: ${problem}`);
    const log = { warn } as unknown as RecordPorts['log'];
    const store = createRecordStore({ client, log }, OWN_NAMESPACE);
    this.store = (record, options) => {
      this.#stops.noteDecision(record.spec.stop?.podUid);
      return store(record, options);
    };
    this.#ports = {
      ...{ client, log, storeRecord: store, ownNamespace: OWN_NAMESPACE, records: this.#watch.store },
      nowMs: () => api.nowMs,
      deliver: (record: AuditRecord) => startRecordRun(this.temporal.client, record),
    };
    api.server.listeners.push((plural, event, object) => {
      if (plural === auditRecords.plural) world.log(`record ${event}: ${JSON.stringify((object as AuditRecord).spec)}`);
    });
  }

  /** `ports` is undefined while the controller is down. Besides that, the leader crashes and is replaced at once. */
  step(ports: LeaderPorts | undefined): void {
    this.#leaderPorts = ports ?? this.#leaderPorts;
    this.#watch.advance();
    this.temporal.step();
    this.#requesters.step();
    if (ports === undefined || (this.#world.isOpen && this.#random.chance(0.02))) this.stop();
    if (ports === undefined || this.#endTerm !== undefined) return;
    this.#stops.beginTerm();
    this.#endTerm = keepRecords({ ...this.#ports, ...ports });
  }

  stop(): void {
    if (this.#endTerm === undefined) return;
    this.#world.log('the keeper of records stops');
    this.#endTerm();
    this.#endTerm = undefined;
    this.#stops.endTerm();
  }

  /** Call once nothing else acts and no fault is left. Returns the violations. */
  async finish(): Promise<string[]> {
    const { api } = this.#world;
    const hasRecords = () => api.list('AuditRecord').length > 0;
    for (let ms = 0; ms < MIN_QUIET_MS || (hasRecords() && ms < MAX_QUIET_MS); ms += QUIET_STEP_MS) {
      api.nowMs += QUIET_STEP_MS;
      this.step(this.#leaderPorts);
      await vi.advanceTimersByTimeAsync(QUIET_STEP_MS);
    }
    const judge = new RecordJudge(this.#world, this.#stops.all, this.#requesters);
    const left = hasRecords() ? ['a record never reaches Temporal'] : [];
    const violations = [...this.#problems, ...left, ...judge.check(this.temporal.runs)];
    this.stop();
    return violations;
  }

  #apply(body: object): KubernetesObject {
    const { server } = this.#world.api;
    const record = JSON.parse(JSON.stringify(body)) as AuditRecord;
    const stored = server.find(auditRecords, record.metadata);
    if (stored === undefined) return server.create(auditRecords, record);
    return server.put(auditRecords, { ...stored, spec: record.spec });
  }

  #send<R>(request: Request, handle: () => R): R {
    if (!(this.#world.has('lostWrites') && this.#random.chance(0.25))) return handle();
    const isHandled = isWrite(request) && this.#random.chance(0.5);
    this.#world.log(`${isHandled ? 'the answer to' : 'the request'} ${request.verb} ${request.name} is lost`);
    if (isHandled) handle();
    throw LOST;
  }
}
