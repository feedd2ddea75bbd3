/**
 * Observes where a guest runs, without asking the agents or the controller. The guest prints to its serial port ten
 * times a second, and so does the firmware of any copy that boots. So a console log grows only while its qemu runs one.
 */
import { statSync } from 'node:fs';
import { RUN_DIRECTORIES, type Side } from './side.ts';

const SAMPLE_MS = 50;
const CONSOLE_LOGS = `${RUN_DIRECTORIES}/console.log`;

/** A script for the guest. It does nothing if the heartbeat already runs. */
export const START_HEARTBEAT = `
  ! mkdir /run/heartbeat 2>/dev/null || (while usleep 100000; do printf .; done >/dev/ttyS0 2>&1 &)`;

export class GuestWatch {
  /** The nodes on which a guest has run, in order. Two copies that run at once make this alternate. */
  readonly nodes: string[] = [];
  hasSeenTwoRootDisks = false;
  readonly #source: Side;
  readonly #target: Side;
  readonly #sizes = new Map<string, number>();
  #printedAtMs = performance.now();
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS);

  constructor(source: Side, target: Side) {
    this.#source = source;
    this.#target = target;
    for (const side of [source, target]) this.#hasPrinted(side);
  }

  /** For how long no guest has printed anything. */
  get silenceMs(): number {
    return performance.now() - this.#printedAtMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** The samples are not atomic. They are ordered so that a correct handover between two of them is no finding. */
  #sample(): void {
    const active = [this.#target, this.#source].filter((side) => this.#hasPrinted(side));
    if (active.length > 0) this.#printedAtMs = performance.now();
    for (const { node } of active.reverse()) if (this.nodes.at(-1) !== node) this.nodes.push(node);
    if (this.#target.hasRootDisk() && this.#source.hasRootDisk()) this.hasSeenTwoRootDisks = true;
  }

  #hasPrinted(side: Side): boolean {
    const grown = side.glob(CONSOLE_LOGS).filter((log) => {
      const size = statSync(side.path(log), { throwIfNoEntry: false })?.size ?? 0;
      const previous = this.#sizes.get(log) ?? 0;
      this.#sizes.set(log, size);
      return size > previous;
    });
    return grown.length > 0;
  }
}
