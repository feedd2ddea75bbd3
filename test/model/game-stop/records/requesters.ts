/** Puts names on the requests to restart a pod. Some are those of a Command, and the others are made up. */
import { findRestartRequester, isRestartRequested } from '../../../../core/admission/requests.ts';
import { recordRequester } from '../../../../core/pods/stop-request.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { commands } from '../../../../kubernetes/resource-types.ts';
import type { Random } from '../../random.ts';
import type { World } from '../world.ts';

export class Requesters {
  /** Who has really asked, by the UID of the pod. */
  readonly users = new Map<string | undefined, string>();
  readonly #world: World;
  readonly #random: Random;

  constructor(world: World, random: Random) {
    [this.#world, this.#random] = [world, random];
  }

  step(): void {
    for (const pod of this.#world.api.pods) if (isRestartRequested(pod) && !findRestartRequester(pod)) this.#sign(pod);
  }

  #sign(pod: Pod): void {
    const { api } = this.#world;
    const { name, namespace, uid } = pod.metadata;
    const flaw = this.#random.pick(['none', 'none', 'otherUser', 'otherPod', 'rejected', 'noCommand'] as const);
    const command = `restart-${uid}`;
    const spec = { verb: 'restart', target: {}, user: 'ana', pod: name, podUid: flaw === 'otherPod' ? 'earlier' : uid };
    const status = { phase: flaw === 'rejected' ? 'Rejected' : 'Applied', targetUid: 'target' };
    if (flaw !== 'noCommand')
      api.server.put(commands, { kind: 'Command', metadata: { namespace, name: command }, spec, status } as never);
    if (flaw === 'none') this.users.set(uid, 'ana');
    const user = flaw === 'otherUser' ? 'ben' : 'ana';
    api.update(pod, { metadata: { annotations: recordRequester(uid, { cause: 'Restart', user, command }) } });
  }
}
