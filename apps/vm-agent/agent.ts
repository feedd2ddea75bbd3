/** The sidecar of a VM's pod. The guest does not depend on this process, which can be killed or replaced at any time. */
import type { VmDirectories } from '../../core/compute-node/pod/layout.ts';
import type { NodeReport, PowerStatus } from '../../core/compute-node/protocol.ts';
import { BackgroundWriter } from '../agent-common/background-writer.ts';
import { log } from '../agent-common/log.ts';
import { isAgentReplaced } from './inputs.ts';
import { Reconciler } from './reconciler.ts';
import { YIELD_PATH } from './transfer/presence.ts';

// An import would evaluate the module's lazy exports, which load undici and cost several MiB.
const { createServer } = process.getBuiltinModule('node:http');

export interface AgentOptions {
  directories: VmDirectories;
  accelerator: NodeReport['accelerator'];
  /** Where to serve /readyz, and the call of another agent. A transfer listens on the same host. */
  listen: { host?: string; port: number };
  publishStatus: (json: string) => Promise<void>;
}

/** The agent polls, because the VMs of a node would exhaust the inotify instances of their shared user ID. */
const POLL_MS: Readonly<Record<PowerStatus['state'], number>> = {
  provisioning: 50,
  starting: 25,
  stopping: 50,
  restarting: 25,
  running: 250,
  stopped: 250,
  paused: 250,
  failed: 250,
};

/** The kubelet gives a sidecar at least two seconds to exit. */
const FINAL_FLUSH_MS = 1500;

/** Returns after SIGTERM, or when the pod has a new agent image, for which a kubelet before 1.32 sends no signal. */
export async function runAgent({ directories, accelerator, listen, publishStatus }: AgentOptions): Promise<void> {
  process.umask(0o077);
  let isTerminating = false;
  process.on('SIGTERM', () => {
    isTerminating = true;
  });
  const timer = new PollTimer();
  const reconciler = new Reconciler({ directories, accelerator, listen, wake: () => timer.wake() });
  const publisher = new BackgroundWriter('power status', publishStatus);
  let isReady = false;
  const step = async (): Promise<PowerStatus> => {
    const status = await reconciler.reconcile();
    isReady = reconciler.checkReadiness();
    if (publisher.set(JSON.stringify(status))) log('power status changed', status);
    return status;
  };
  let status = await step();
  createServer((request, response) => {
    if (request.url === '/readyz') response.writeHead(isReady ? 200 : 503).end(status.state);
    else if (request.url === YIELD_PATH && reconciler.transfers) reconciler.transfers.answerCall(request, response);
    else response.writeHead(404).end();
  }).listen(listen);
  while (!isTerminating && !isAgentReplaced(directories.podInfo)) {
    await timer.wait(Math.min(POLL_MS[status.state], reconciler.transfers?.pollMs ?? Number.POSITIVE_INFINITY));
    status = await step();
  }
  // When the pod is deleted, qemu has just exited.
  await step();
  await publisher.flush(FINAL_FLUSH_MS);
  await reconciler.close();
}

/** The pause between two steps of the agent's loop, which an event can cut short. */
class PollTimer {
  #isWoken = false;
  #end?: () => void;

  /** During a step, this skips the next pause. */
  wake(): void {
    this.#isWoken = true;
    this.#end?.();
  }

  async wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, this.#isWoken ? 0 : ms);
      this.#end = (): void => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#isWoken = false;
  }
}
