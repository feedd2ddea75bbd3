/** Runs the controller as a child process that tests can kill, freeze and thaw. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { request } from 'undici';
import { childEnvironment } from '../../../tools/devstack/child-environment.ts';
import { eventually } from '../eventually.ts';
import { HANG_LIMIT_MS } from '../hang-limit.ts';

export interface ControllerOptions {
  command: string;
  args: readonly string[];
  /** Added to the test process's environment, after settings for other servers are removed from it. */
  env?: Record<string, string>;
  cwd?: string;
  /** Returns 200 once the controller is ready, e.g. `http://127.0.0.1:1234/readyz`. */
  readyUrl: string;
}

export interface ControllerExit {
  code: number | null;
  signal: NodeJS.Signals | null;
}

const MAX_LINES = 2_000;
const TAIL_LINES = 40;

/** One controller process. Keeps the last `MAX_LINES` lines of output. */
export class ControllerProcess {
  readonly exited: Promise<ControllerExit>;
  readonly #options: ControllerOptions;
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  #exit: ControllerExit | undefined;

  constructor(options: ControllerOptions) {
    const { command, args, cwd, env } = options;
    this.#options = options;
    this.#child = spawn(command, args, { cwd, env: childEnvironment(env ?? {}), stdio: ['ignore', 'pipe', 'pipe'] });
    this.exited = this.#watchExit();
    this.#captureOutput();
  }

  get isRunning(): boolean {
    return this.#exit === undefined;
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** stdout and stderr so far, in order of arrival. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  /** Waits until `/readyz` returns 200. @throws Error with the last output if the process exits or times out. */
  async whenReady(): Promise<void> {
    const { readyUrl } = this.#options;
    const earlyExit = this.exited.then((exit) =>
      Promise.reject(new Error(`it exited with ${exit.code ?? exit.signal}`)),
    );
    let hasFailed = false;
    const ready = eventually(`${readyUrl} returns 200`, async () => hasFailed || (await respondsOk(readyUrl)));
    try {
      await Promise.race([ready, earlyExit]);
    } catch (cause) {
      // The poll would otherwise run on into the tests of later files.
      hasFailed = true;
      // A fixture that fails to start has nobody to stop it.
      await this.kill();
      await ready.catch(() => undefined);
      throw new Error(`the controller did not become ready: ${(cause as Error).message}\n${this.tail()}`, { cause });
    }
  }

  /** Sends SIGKILL and waits for the exit. No handler runs, and the kernel resets the connections. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }

  /** Sends SIGTERM and waits. @throws Error with the last output if the process had to be killed after `graceMs`. */
  async stop(graceMs = HANG_LIMIT_MS): Promise<ControllerExit> {
    this.#child.kill('SIGTERM');
    this.thaw();
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = this.#child.kill('SIGKILL');
    }, graceMs);
    const exit = await this.exited.finally(() => clearTimeout(timer));
    if (isLate) throw new Error(`the controller did not stop within ${graceMs} ms\n${this.tail()}`);
    return exit;
  }

  /** Sends SIGSTOP. The process stops running, but its connections stay open. */
  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  /** Resumes a frozen process. */
  thaw(): void {
    this.#child.kill('SIGCONT');
  }

  /** Returns the last lines of output, for error messages. */
  tail(count = TAIL_LINES): string {
    return this.#lines.length > 0 ? this.#lines.slice(-count).join('\n') : '(no output)';
  }

  async #watchExit(): Promise<ControllerExit> {
    runningChildren.add(this.#child);
    const failed = once(this.#child, 'error').then(([error]) => this.#lines.push(String(error)));
    const exit = once(this.#child, 'exit').then(([code, signal]) => ({ code, signal }) as ControllerExit);
    // A command that cannot be spawned emits `error` but never `exit`.
    this.#exit = await Promise.race([exit, failed.then((): ControllerExit => ({ code: 127, signal: null }))]);
    runningChildren.delete(this.#child);
    return this.#exit;
  }

  #captureOutput(): void {
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      createInterface({ input: stream! }).on('line', (line) => {
        this.#lines.push(line);
        if (this.#lines.length > MAX_LINES) this.#lines.shift();
      });
    }
  }
}

/** Killed on exit, so that they do not outlive an aborted test run. */
const runningChildren = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of runningChildren) child.kill('SIGKILL');
});

async function respondsOk(url: string): Promise<boolean> {
  const response = await request(url, { headersTimeout: 2_000, bodyTimeout: 2_000, reset: true });
  await response.body.dump();
  return response.statusCode === 200;
}

/** Starts the controller and waits until it is ready. On failure, kills it and throws with its last output. */
export async function startController(options: ControllerOptions): Promise<ControllerProcess> {
  const controller = new ControllerProcess(options);
  try {
    await controller.whenReady();
  } catch (error) {
    await controller.kill();
    throw error;
  }
  return controller;
}

/** A controller that is restarted whenever it exits, as in a Deployment. */
export interface SupervisedController {
  /** The current process. Changes on every restart. */
  readonly current: ControllerProcess;
  readonly restarts: number;
  /** Stops restarting the controller and kills it. */
  stop(): Promise<void>;
}

/**
 * Starts the controller and waits until it is ready. Restarts have no backoff or limit, because tests check the outcome
 * and not the number of attempts.
 */
export async function superviseController(options: ControllerOptions): Promise<SupervisedController> {
  let current = await startController(options);
  let restarts = 0;
  let isStopping = false;
  const supervising = (async () => {
    for (;;) {
      await current.exited;
      if (isStopping) return;
      restarts++;
      current = new ControllerProcess(options);
    }
  })();
  return {
    get current() {
      return current;
    },
    get restarts() {
      return restarts;
    },
    stop: async () => {
      isStopping = true;
      await current.kill();
      await supervising;
    },
  };
}
