/**
 * Has the test guest make numbered, synchronous writes, and records those that it acknowledges. The writer reconnects
 * after an outage, a reboot or a change of address. A guest serves one writer at a time.
 *
 *     await using writer = await GuestWriter.start(() => vm.endpoint());
 *     await disrupt();
 *     const { acknowledged, lost } = await writer.verify();
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../wait.ts';
import { curlCommand, type GuestEndpoint, runInGuest } from './guest.ts';

/** A connection that is silent for this long is replaced, because the guest may have a new address. */
const SILENCE_MS = 3_000;
const RECONNECT_MS = 500;
const WAIT = { intervalMs: 50 };

interface WriterOptions {
  intervalMs?: number;
  /** How long a silent connection is kept while the guest keeps its address. A new one costs an emulated guest much CPU time. */
  patienceMs?: number;
  /** The name of a virtio data disk that gets each record too. Its content is overwritten. */
  dataDisk?: string;
}

type FindEndpoint = () => GuestEndpoint | Promise<GuestEndpoint>;

export interface WriteCheck {
  acknowledged: number;
  /** The acknowledged records that are not on the root disk, and after the name of the data disk, those that it lacks. */
  lost: string[];
}

export class GuestWriter {
  readonly #findEndpoint: FindEndpoint;
  readonly #intervalMs: number;
  readonly #patienceMs: number;
  readonly #dataDisk?: string;
  readonly #startedAtMs = performance.now();
  readonly #id = randomBytes(4).toString('hex');
  readonly #records: string[] = [];
  readonly #stopped = new AbortController();
  readonly #ended: Promise<void>;
  #lastProblem = 'no error';

  private constructor(findEndpoint: FindEndpoint, { intervalMs = 100, patienceMs = 0, dataDisk }: WriterOptions) {
    this.#dataDisk = dataDisk;
    this.#findEndpoint = findEndpoint;
    this.#intervalMs = intervalMs;
    this.#patienceMs = patienceMs;
    this.#ended = this.#keepWriting();
  }

  /** Returns after the first write. `findEndpoint` is called for each connection, and may throw during an outage. */
  static async start(findEndpoint: FindEndpoint, options: WriterOptions = {}): Promise<GuestWriter> {
    const writer = new GuestWriter(findEndpoint, options);
    try {
      await writer.waitForWrites(1);
    } catch (error) {
      await writer.stop();
      throw error;
    }
    return writer;
  }

  get acknowledged(): number {
    return this.#records.length;
  }

  /** Waits until the guest has acknowledged `count` more writes. */
  async waitForWrites(count = 5): Promise<void> {
    const wanted = this.acknowledged + count;
    const check = async (): Promise<true> => {
      if (this.acknowledged < wanted) throw new Error(`${this.acknowledged} writes; ${this.#lastProblem}`);
      return true;
    };
    await waitFor(check, { what: `write ${wanted} of the guest`, ...WAIT });
  }

  /**
   * Looks up the first `count` acknowledged writes, bypassing the guest's page cache. The guest must be reachable.
   * `findEndpoint` can name another guest, such as one that was restored from a backup.
   */
  async verify(findEndpoint = this.#findEndpoint, count = this.acknowledged): Promise<WriteCheck> {
    const records = this.#records.slice(0, count);
    const findLost = async (read: string): Promise<string[]> => {
      const script = `echo 3 >/proc/sys/vm/drop_caches; ${read} 2>/dev/null | tr -s ' \\0' ' '`;
      const output = await runInGuest(await findEndpoint(), script);
      const found = new Set(output.split('\n').map((line) => line.trim()));
      return records.filter((record) => !found.has(record));
    };
    const lost = await findLost(`for file in /data/writes/${this.#id}-*; do dd if=$file iflag=direct bs=1M; done`);
    if (this.#dataDisk !== undefined) {
      const device = `/dev/$(grep -lx ${this.#dataDisk} /sys/block/*/serial | cut -d/ -f4)`;
      const lacking = await findLost(`dd if=${device} iflag=direct bs=1M count=${Math.ceil(this.#freeBlock / 256)}`);
      lost.push(...lacking.map((record) => `${this.#dataDisk}: ${record}`));
    }
    return { acknowledged: records.length, lost };
  }

  /** Of the data disk. The loop of a lost connection goes on writing, but at most one block in each interval. */
  get #freeBlock(): number {
    return Math.ceil((performance.now() - this.#startedAtMs) / Math.max(1, this.#intervalMs));
  }

  /** `verify` still works afterwards. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #keepWriting(): Promise<void> {
    const { signal } = this.#stopped;
    for (let connection = 1; !signal.aborted; connection++) {
      try {
        await this.#write(await this.#findEndpoint(), `${this.#id}-${connection}`);
      } catch (error) {
        this.#lastProblem = String(error);
      }
      await delay(RECONNECT_MS, undefined, { signal }).catch(() => {});
    }
  }

  async #write(endpoint: GuestEndpoint, file: string): Promise<void> {
    const query = [file, this.#intervalMs * 1000, ...(this.#dataDisk ? [this.#dataDisk, this.#freeBlock] : [])];
    const [command = '', ...args] = curlCommand(endpoint, `write?${query.join(',')}`, ['--no-buffer']);
    // The command that enters a network forks and passes no signal on, so its whole process group is killed.
    const client = spawn(command, args, { detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
    const disconnect = (): void => {
      if (client.pid && client.exitCode === null && client.signalCode === null) process.kill(-client.pid, 'SIGKILL');
    };
    let heardAtMs = Date.now();
    const onSilence = async (): Promise<void> => {
      const isPatient = Date.now() - heardAtMs < this.#patienceMs;
      if (isPatient && (await this.#findEndpoint()).host === endpoint.host) silence.refresh();
      else disconnect();
    };
    const silence = setTimeout(() => void onSilence().catch(disconnect), SILENCE_MS + this.#intervalMs);
    createInterface(client.stdout).on('line', (line) => {
      // A lost connection can cut the last line short.
      if (/^\d{7}$/.test(line)) this.#records.push(`${file} ${line}`);
      heardAtMs = Date.now();
      silence.refresh();
    });
    try {
      const [code] = await once(client, 'close', { signal: this.#stopped.signal });
      this.#lastProblem = `${endpoint.host} ${code === null ? 'was silent' : `ended curl with code ${code}`}`;
    } finally {
      clearTimeout(silence);
      disconnect();
    }
  }
}
