/** Tracks whether an admission policy is in force. Every replica plans, so every replica checks. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Ports } from '../activities/ports.ts';
import type { PolicyObject } from '../core/commands/policy.ts';
import { enforcesPolicy } from '../core/util/policy-binding.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { isApiError } from '../kubernetes/errors.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import { admissionPolicies, admissionPolicyBindings } from '../kubernetes/resource-types.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import { type Key, type Queue, type Reconciler, runLoop } from './reconcile-loop.ts';

/** A watch would need `list` on all policies. */
const INTERVAL_MS = 10_000;
const STARTUP_RETRY_MS = 1_000;

export class PolicyCheck {
  isMissing = false;
  readonly #ports: Pick<Ports, 'client' | 'log'>;
  readonly #ref: { name: string };
  readonly #listeners = new Set<() => void>();

  /** The policy and its binding both have this name. */
  constructor(ports: Pick<Ports, 'client' | 'log'>, name: string) {
    this.#ports = ports;
    this.#ref = { name };
  }

  onChange(listener: () => void): Unsubscribe {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Waits for a definite result, for a feature that must not act on a guess. */
  async start(signal: AbortSignal): Promise<void> {
    for (;;) {
      try {
        return await this.#check(signal);
      } catch {
        await delay(STARTUP_RETRY_MS, undefined, { signal });
      }
    }
  }

  /** Ends when `signal` aborts. */
  run(signal: AbortSignal, keys: Pick<Reconciler, 'list' | 'watch'> = { list: () => [this.#ref] }): Promise<void> {
    const options = {
      log: this.#ports.log,
      failureMessage: 'failed to read an admission policy',
      resyncMs: INTERVAL_MS,
    };
    return runLoop({ ...options, ...keys, reconcile: (_, stop) => this.#check(stop) }, signal);
  }

  /** Like `run`, but makes no request while no object needs the policy, and checks at once for the first that does. */
  runFor<T extends KubernetesObject>(
    store: StoreReader<T>,
    needsPolicy: (object: T) => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    let isNeeded = false;
    const list = (): Key[] => {
      isNeeded = store.list().some(needsPolicy);
      return isNeeded ? [this.#ref] : [];
    };
    const watch = ({ add }: Queue): Unsubscribe[] => [
      store.onChange(({ object }) => {
        if (!isNeeded && needsPolicy(object)) list().forEach(add);
      }),
    ];
    return this.run(signal, { list, watch });
  }

  /** @throws ApiError, and then keeps the last result. */
  async #check(signal: AbortSignal): Promise<void> {
    const { client } = this.#ports;
    const wasMissing = this.isMissing;
    try {
      await client.get(admissionPolicies, this.#ref, { signal });
      const { spec }: PolicyObject = await client.get(admissionPolicyBindings, this.#ref, { signal });
      this.isMissing = !enforcesPolicy(spec, this.#ref.name);
    } catch (error) {
      // Nothing may rely on a policy that cannot be read.
      if (!isApiError(error, 'notFound', 'forbidden')) throw error;
      this.isMissing = true;
    }
    if (this.isMissing !== wasMissing) for (const listener of this.#listeners) listener();
  }
}
