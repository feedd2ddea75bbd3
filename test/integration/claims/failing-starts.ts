/** Plays a kubelet whose new pods exit before they are ready. */
import { setTimeout as delay } from 'node:timers/promises';
import { isActive, isScheduled } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { GameFixture } from '../game-deployment/fixture.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';

/** A pod with this annotation leaves the time to fail it. */
export const SLOW_START = { 'holdfast.dev/kwok-ready-delay': '2s' };
const POLL_MS = 100;

/** Fails each scheduled pod that matches, until it is disposed of. */
export function failPods({ stack }: GameFixture, ns: GameNamespace, matches: (pod: Pod) => boolean) {
  const failed = new Set<string>();
  let isStopped = false;
  const fail = async ({ metadata: { name }, spec }: Pod) => {
    const [{ name: container, image } = { name: '' }] = spec.containers;
    const state = { terminated: { exitCode: 1, reason: 'Error' } };
    const containerStatuses = [{ name: container, image, imageID: '', ready: false, restartCount: 0, state }];
    const status = { phase: 'Failed', containerStatuses, conditions: [{ type: 'Ready', status: 'False' }] };
    await stack.api('PATCH', `/api/v1/namespaces/${ns.name}/pods/${name}/status`, { status });
    failed.add(name);
  };
  const running = (async () => {
    for (; !isStopped; await delay(POLL_MS))
      await Promise.all((await ns.pods()).filter((pod) => isActive(pod) && isScheduled(pod) && matches(pod)).map(fail));
  })();
  return {
    failed,
    [Symbol.asyncDispose]: async () => {
      isStopped = true;
      await running;
    },
  };
}
