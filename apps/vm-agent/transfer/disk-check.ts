/** Carries out `TransferRequest.check` beside the agent's loop, because reading a disk can take hours. One for each attempt. */
import type { TransferRequest } from '../../../core/compute-node/transfer.ts';
import { type Cause, causeOf } from '../../agent-common/failure.ts';
import { computeChecksum, verifyDisk } from './checksum.ts';
import type { AgentSetup } from './types.ts';

interface CheckResult {
  checksum?: string;
  failure?: Cause;
}

export class DiskCheck {
  readonly #setup: AgentSetup;
  readonly #canceled = new AbortController();
  #hasBegun = false;
  #result?: CheckResult;

  constructor(setup: AgentSetup) {
    this.#setup = setup;
  }

  /** The first call begins the check. Returns undefined until it has ended. */
  poll(request: TransferRequest): CheckResult | undefined {
    if (!this.#hasBegun) void this.#run(request);
    this.#hasBegun = true;
    return this.#result;
  }

  cancel(): void {
    this.#canceled.abort();
  }

  async #run({ role, check }: TransferRequest): Promise<void> {
    const { directories, wake } = this.#setup;
    const { signal } = this.#canceled;
    try {
      if (role === 'Source') await verifyDisk(directories.state, check?.checksum, signal);
      this.#result = role === 'Source' ? {} : { checksum: await computeChecksum(directories.state, signal) };
    } catch (error) {
      this.#result = { failure: causeOf(error, 'ReadFailed') };
    }
    wake();
  }
}
