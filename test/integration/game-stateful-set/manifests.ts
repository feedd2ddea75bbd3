/** Builders for GameStatefulSet manifests and their PersistentVolumes. */
import type { GameStatefulSetSpec } from '../../../crds/game-stateful-set.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import { gameDeployment, type ManifestOverrides } from '../game-deployment/manifests.ts';

type StatefulSetField = 'updateStrategy' | 'podManagementPolicy' | 'volumeClaimTemplates' | 'reserveOrders';
type SharedField = 'annotations' | 'image' | 'replicas' | 'container' | 'podAnnotations' | HookField;
type HookField = 'preDeleteUpdateStrategy' | 'preInplaceUpdateStrategy' | 'postInplaceUpdateStrategy';
type StatefulSetOverrides = Pick<ManifestOverrides, SharedField> & Partial<Pick<GameStatefulSetSpec, StatefulSetField>>;

/** Defaults to three pods of `game:1`, created in order and updated by recreation. */
export function gameStatefulSet(name: string, overrides: StatefulSetOverrides = {}): Record<string, unknown> {
  const { updateStrategy, podManagementPolicy, volumeClaimTemplates, reserveOrders, ...shared } = overrides;
  const { spec, ...rest } = gameDeployment(name, { replicas: 3, ...shared });
  return {
    ...rest,
    kind: 'GameStatefulSet',
    spec: {
      ...(spec as object),
      serviceName: name,
      updateStrategy: updateStrategy ?? { type: 'RollingUpdate' },
      ...{ podManagementPolicy, volumeClaimTemplates, reserveOrders },
    },
  };
}

/** Gives each pod a `data` volume whose storage class is named after the namespace. */
export const withDataVolume = (
  ns: GameNamespace,
  storage = '1Gi',
): Pick<StatefulSetOverrides, 'volumeClaimTemplates' | 'container'> => ({
  container: { volumeMounts: [{ name: 'data', mountPath: '/data' }] },
  volumeClaimTemplates: [
    {
      metadata: { name: 'data' },
      spec: {
        accessModes: ['ReadWriteOnce'],
        storageClassName: ns.name,
        resources: { requests: { storage } },
      },
    },
  ],
});

/** Builds statically provisioned volumes for the claims of `withDataVolume`. */
export const persistentVolumes = (ns: GameNamespace, count: number): object[] =>
  Array.from({ length: count }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${ns.name}-${index}` },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: ns.name,
      capacity: { storage: '1Gi' },
      hostPath: { path: `/tmp/${ns.name}-${index}` },
    },
  }));
