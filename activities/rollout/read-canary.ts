/** Reads what a rollout's hooks need from its object, including the hook arguments that workflows never receive. */
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import type { RolloutKind } from '../../core/rollout/target.ts';
import type { Canary } from '../../crds/canary.ts';
import { type CanarySettings, readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { deployments, replicaSets } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { readWorkload } from '../workload/sources.ts';
import type { WorkloadKey } from '../workload/types.ts';
import type { RolloutKey } from './types.ts';

export type StepOwner = GameWorkload | Deployment;

export interface OwnedCanary {
  /** Absent if the object does not exist. */
  workload?: StepOwner;
  canary: Canary & Pick<CanarySettings, 'traffic'>;
}

type ObjectName = Omit<RolloutKey, 'kind'>;

interface KindReader {
  canary(ports: Ports, ref: ObjectName): Promise<OwnedCanary>;
  podLabel(ports: Ports, revision: ObjectName): Promise<string>;
}

const gameWorkloadReader = (kind: WorkloadKey['kind']): KindReader => ({
  async canary(ports, ref) {
    const workload = await readWorkload(ports, { kind, ...ref });
    return { workload, canary: workload?.spec.updateStrategy?.canary ?? {} };
  },
  podLabel: (_ports, { name }) => Promise.resolve(name),
});

const deploymentReader: KindReader = {
  async canary({ client }, ref) {
    const workload = await findObject(client, deployments, ref);
    const settings = workload && readCanarySettings(workload);
    return { workload, canary: typeof settings === 'object' ? settings : {} };
  },
  // The name of a ReplicaSet that has yet to be created ends with its hash, but that of an adopted one may not.
  async podLabel({ client }, ref) {
    const set = await findObject(client, replicaSets, ref);
    return set?.spec.template.metadata?.labels?.[HASH_LABEL] ?? ref.name.slice(ref.name.lastIndexOf('-') + 1);
  },
};

const READERS: Record<RolloutKind, KindReader> = {
  GameDeployment: gameWorkloadReader('GameDeployment'),
  GameStatefulSet: gameWorkloadReader('GameStatefulSet'),
  Deployment: deploymentReader,
};

export const readCanary = (ports: Ports, { kind, ...ref }: RolloutKey): Promise<OwnedCanary> =>
  READERS[kind].canary(ports, ref);

/** The value of the label by which the pods of a revision can be selected. */
export const readPodLabel = (ports: Ports, { kind, namespace }: RolloutKey, revision: string): Promise<string> =>
  READERS[kind].podLabel(ports, { namespace, name: revision });
