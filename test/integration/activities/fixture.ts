/** A namespace on a real API server, synced stores and activity ports. Events are collected in memory. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Attempt } from '../../../activities/attempt.ts';
import type { RecorderPorts } from '../../../activities/ports.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { EventNote } from '../../../kubernetes/event-format.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { startTestController } from './test-controller.ts';

const execute = promisify(execFile);

export interface ActivityFixture {
  ports: RecorderPorts;
  /** Events recorded so far. Tests may clear the array. */
  events: EventNote[];
  kubectl(...args: string[]): Promise<string>;
  stop(): Promise<void>;
}

export const makeAttempt = (number = 1): Attempt => ({
  number,
  signal: new AbortController().signal,
  heartbeat: () => undefined,
});

/** Wraps `client`, overriding the given methods. */
export const withMethods = (client: KubernetesClient, methods: Partial<KubernetesClient>): KubernetesClient =>
  new Proxy(client, {
    get(target, name) {
      const replaced = methods[name as keyof KubernetesClient];
      if (replaced !== undefined) return replaced;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });

export async function startActivityFixture(): Promise<ActivityFixture> {
  const stack = await startTestCluster();
  const kubectl = async (...args: string[]) =>
    (await execute(stack.binaries.kubectl, ['--kubeconfig', stack.kubeconfig, ...args])).stdout;
  const controller = await startTestController(stack.kubeconfig);
  const notes: EventNote[] = [];
  const ports: RecorderPorts = { ...controller.ports, recorder: { record: (note) => notes.push(note) } };
  return {
    ports,
    events: notes,
    kubectl,
    async stop() {
      await controller.stop();
      await stack.stop();
    },
  };
}
