/** Runs the guest's readiness probe in the background, with the kubelet's rules for period and threshold. */
import { join } from 'node:path';
import type { AgentProbe } from '../../../core/compute-node/pod/probes.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { readShared, writeAtomically } from '../files.ts';

/** The period until a guest that has just booted or arrived passes, so that it does not wait a whole one for its clients. */
const FIRST_PERIOD_SECONDS = 1;

export class Prober {
  /** Has the ID of the boot that is ready, so that a new agent does not take the VM out of its Services. */
  readonly #file: string;
  readonly #attempt: (probe: AgentProbe) => Promise<boolean>;
  #readyBoot: string;
  /** The latest boot that has passed, even if it has failed since. */
  #passedBoot: string;
  #failures = 0;
  #last?: { bootId: number; atMs: number };
  #isProbing = false;

  /** `attempt` must not throw. */
  constructor(runDirectory: string, attempt: (probe: AgentProbe) => Promise<boolean>) {
    this.#file = join(runDirectory, 'ready-boot');
    this.#attempt = attempt;
    this.#readyBoot = String(readShared(this.#file) ?? '');
    this.#passedBoot = this.#readyBoot;
  }

  /** Returns whether the guest of this boot is ready, and starts a probe if one is due. */
  check(probe: AgentProbe, bootId: number, nowMs: number): boolean {
    const periodSeconds = this.#passedBoot === String(bootId) ? probe.periodSeconds : FIRST_PERIOD_SECONDS;
    const isDue = this.#last?.bootId !== bootId || nowMs >= this.#last.atMs + periodSeconds * 1000;
    if (isDue && !this.#isProbing) {
      this.#last = { bootId, atMs: nowMs };
      this.#probe(probe, bootId).catch((error) => log('could not save the readiness', { error: messageOf(error) }));
    }
    return this.#readyBoot === String(bootId);
  }

  async #probe(probe: AgentProbe, bootId: number): Promise<void> {
    this.#isProbing = true;
    const hasPassed = await this.#attempt(probe);
    this.#isProbing = false;
    this.#failures = hasPassed ? 0 : this.#failures + 1;
    const readyBoot = hasPassed ? String(bootId) : '';
    if (hasPassed) this.#passedBoot = readyBoot;
    if (readyBoot === this.#readyBoot || (!hasPassed && this.#failures < probe.failureThreshold)) return;
    this.#readyBoot = readyBoot;
    log('guest readiness changed', { isReady: hasPassed });
    writeAtomically(this.#file, readyBoot);
  }
}
