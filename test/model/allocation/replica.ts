/** One process of the allocator, wired as in apps/allocator/namespaces.ts. It reports each call and its answer to the checker. */

import { Claimant, ClaimError } from '../../../apps/client/claims/claimant.ts';
import { readHolders } from '../../../apps/client/claims/holders.ts';
import { Intent, type IntentPorts, sweepIntents } from '../../../apps/client/claims/intent.ts';
import { OutcomeUnknownError } from '../../../apps/client/claims/send.ts';
import type { NewClaim } from '../../../core/claims/matches.ts';
import { BusyError, OversizeError } from '../../../core/claims/pick.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { aStoreStub } from '../../support/fixtures/store-stub.ts';
import type { ModelApi } from '../api-server.ts';
import type { Random } from '../random.ts';
import { ModelWorker } from '../worker.ts';
import { type AllocationChecker, stateOf } from './invariants.ts';
import type { Checker, Network, Sender } from './network.ts';

export interface Surroundings<C extends Checker = AllocationChecker> {
  api: ModelApi;
  network: Network;
  checker: C;
  random: Random;
}

const ABORTED = new Error('aborted');

function describeFailure(error: unknown): string {
  if (error instanceof ClaimError) return error.reason;
  if (error instanceof OversizeError) return 'oversize';
  if (error instanceof BusyError) return 'busy';
  if (error === ABORTED) return 'aborted';
  if (error instanceof OutcomeUnknownError) return 'unknown';
  if (isApiError(error, 'network', 'timeout', 'tooManyRequests')) return 'unavailable';
  throw error;
}

export class AllocatorProcess<C extends Checker> implements Sender {
  readonly cache: ModelWorker;
  hasCrashed = false;
  /** The calls that have no answer yet. */
  pending = 0;
  protected readonly world: Surroundings<C>;
  protected readonly claimant: Claimant;
  readonly #ports: IntentPorts;

  constructor(world: Surroundings<C>, clockSkewMs = 0) {
    const { api, network, random } = world;
    const client = network.connect(this);
    this.world = world;
    this.#ports = { client, leaseNamespace: 'intents' };
    this.cache = new ModelWorker(api);
    this.cache.catchUp(api.nowMs);
    this.claimant = new Claimant({
      client,
      sleep: (ms) => new Promise((resolve) => network.after(ms, () => this.hasCrashed || resolve())),
      nowMs: () => api.nowMs + clockSkewMs,
      random: () => random.next(),
      listPods: () => this.#listPods(),
      readHolders: (id) => readHolders(client, 'default', id),
    });
  }

  /** A crash at a random time would seldom fall between a Lease and its patch. */
  onLeaseWrite(): void {
    const { network, random, checker } = this.world;
    if (this.hasCrashed || !random.chance(network.faultChance / 4)) return;
    this.hasCrashed = true;
    checker.seen.add('a replica crashes between a Lease and its patch');
  }

  sweep(): Promise<string> {
    const cache = {
      getByUid: (uid: string) => this.#listPods().find(({ metadata }) => metadata.uid === uid),
      hasReached: (version: string | bigint) => Number(version) <= this.cache.resourceVersion,
    };
    return this.serve('sweep', 0, () => sweepIntents(this.#ports, () => aStoreStub(cache)));
  }

  #listPods(): Pod[] {
    return this.cache.pods().filter((pod) => stateOf(pod) === 'free' || stateOf(pod) === 'claimed');
  }

  protected openIntent(key: string | Record<string, string>): Intent {
    return new Intent(this.#ports, 'default', key);
  }

  protected async serve(method: string, abortsAfterMs: number, work: (signal: AbortSignal) => Promise<unknown>) {
    const { network, checker } = this.world;
    const controller = new AbortController();
    if (abortsAfterMs > 0) network.after(abortsAfterMs, () => controller.abort(ABORTED));
    this.pending += 1;
    const outcome = await work(controller.signal)
      .then(() => 'granted', describeFailure)
      .catch((error: unknown) => checker.report(`${method} throws ${String(error)}`));
    this.pending -= 1;
    checker.seen.add(`${method}: ${outcome ?? 'thrown'}`);
    return outcome ?? 'thrown';
  }
}

export class Replica extends AllocatorProcess<AllocationChecker> {
  /** Returns "granted", or why not. `isGenerated` means that the caller has sent no ID. */
  claim(claim: NewClaim, { isGenerated = false, abortsAfterMs = 0 } = {}): Promise<string> {
    const { api, checker } = this.world;
    const { version } = api;
    const intent = isGenerated ? undefined : this.openIntent(claim.id);
    return this.serve('claim', abortsAfterMs, async (signal) => {
      try {
        const { pod } = await this.claimant.claim({ ...claim, intent, signal });
        checker.checkGrant(claim, pod, version);
      } catch (error) {
        if (describeFailure(error) === 'otherData') checker.checkOtherData(claim, version);
        throw error;
      }
    });
  }

  release(id: string, abortsAfterMs = 0): Promise<string> {
    const end = this.world.checker.beginRelease(id);
    return this.serve('release', abortsAfterMs, (signal) => this.claimant.unclaim(id, signal)).then((outcome) => {
      end(outcome === 'granted');
      return outcome;
    });
  }
}
