/** Binds a command to what its sender has seen. The controller and the workflow check each field. */
import type { CommandInput } from '../../../core/rollout/types.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { COMMAND_TARGETS } from '../../../kubernetes/resource-types.ts';
import type { TargetKey } from './other-cluster.ts';

export type Binding = Pick<CommandInput, 'version' | 'stage' | 'waitingFor' | 'revision' | 'step'>;

type Target = Release | GameWorkload | Deployment;

const READ_TIMEOUT_MS = 5_000;

/** Undefined if it cannot be read. A command needs neither that permission nor, through Temporal, the API server. */
export const readTarget = (client: KubernetesClient, key: TargetKey): Promise<Target | undefined> =>
  client.get(COMMAND_TARGETS[key.kind], key, { signal: AbortSignal.timeout(READ_TIMEOUT_MS) }).then(
    (object) => object as Target,
    () => undefined,
  );
