/** `holdfast restart --pod` for the page. */

import { UserFacingError } from '../../../../core/errors.ts';
import { revisionOf } from '../../../../core/pods/predicates.ts';
import { requestCommand } from '../../../../core/pods/stop-commands.ts';
import { isControlledBy } from '../../../../core/util/ownership.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { readWorkload } from '../../../client/workload/adapters.ts';
import { readServers, restartPod } from '../../../client/workload/restart.ts';
import type { WorkloadKey } from '../../../client/workload/view.ts';
import type { EditOptions } from './check.ts';

export async function restartServer(
  client: KubernetesClient,
  key: WorkloadKey,
  name: string,
  { check, ...options }: EditOptions,
): Promise<string> {
  const { workload } = await readWorkload(client, key);
  const [pod] = await readServers(client, key.namespace, [name], key.name);
  // A workload of another kind can have the same name.
  if (pod === undefined || (key.kind !== 'Deployment' && !isControlledBy(pod, workload.metadata)))
    throw new UserFacingError(`Pod ${name} does not belong to this ${key.kind}`);
  check(workload, {
    // The successor of a GameStatefulSet's pod has the same name, and other players.
    basis: [pod.metadata.uid],
    now: `pod ${name} has been replaced`,
    facts: [{ label: 'Pod', value: [name, revisionOf(pod)].filter(Boolean).join(', revision ') }],
    effects: ['Only this pod is replaced, once its match has ended, its hook has passed and its players have left.'],
    warnings: [],
    command: requestCommand(key.namespace, name),
  });
  const result = await restartPod(client, pod, options);
  return `Pod ${name} ${result === 'deleted' ? 'is already stopping' : 'restarts as soon as it may stop'}.`;
}
