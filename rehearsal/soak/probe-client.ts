/** Asks probe.ts in the controller for the state of its threads. */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../../devstack/wait.ts';
import type { ProbeReport, ProbeRequest } from './probe.ts';

/** The main thread and the workflows' thread. */
const THREADS = 2;

export class ProbeClient {
  readonly nodeFlags: string[];
  readonly #folder: string;
  #requests = 0;

  constructor(folder: string) {
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    const url = new URL('probe.ts', import.meta.url);
    url.searchParams.set('folder', folder);
    this.nodeFlags = ['--expose-gc', `--import=${url.href}`];
  }

  /** Returns one report for each thread, taken after a garbage collection. A snapshot stops the thread for seconds. */
  read(wantsSnapshot = false): Promise<ProbeReport[]> {
    const request: ProbeRequest = { id: ++this.#requests, wantsSnapshot };
    const path = join(this.#folder, 'request');
    writeFileSync(`${path}.new`, JSON.stringify(request));
    renameSync(`${path}.new`, `${path}.json`);
    const collect = async (): Promise<ProbeReport[] | false> => {
      const reports = readdirSync(this.#folder)
        .filter((name) => /^thread-\d+\.json$/.test(name))
        .map((name) => JSON.parse(readFileSync(join(this.#folder, name), 'utf8')) as ProbeReport)
        .filter(({ id }) => id === request.id);
      return reports.length >= THREADS && reports;
    };
    return waitFor(collect, { what: 'the answer of the probe', intervalMs: 1_000, timeoutMs: 120_000 });
  }
}
