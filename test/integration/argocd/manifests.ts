/** What the applications of these tests keep in Git. */
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { aMember, aRelease, ringStage } from '../release/fixture.ts';

export const PAUSED_CANARY = [{ partition: 1 }, { pause: {} }];

/** The GameDeployment `lobby`, with two pods. */
export const aLobby = (version: string, steps: object[] = PAUSED_CANARY, spec: object = {}) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind: 'GameDeployment',
  metadata: { name: 'lobby' },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'lobby' } },
    template: {
      metadata: { labels: { app: 'lobby' } },
      spec: { containers: [{ name: 'game', image: `game:${version}` }] },
    },
    updateStrategy: { type: 'InplaceUpdate', canary: { steps } },
    ...spec,
  },
});

/** The Deployment `web`, with two pods. With `canary`, it has opted in. */
export function aWeb(version: string, canary?: object, spec: object = {}) {
  const deployment = aDeployment('web', `web:${version}`, { replicas: 2, ...spec }, canary);
  return { ...deployment, metadata: { ...deployment.metadata, namespace: undefined } };
}

export const aConfigMap = (name: string, data: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name },
  data,
});

type Manifest = { metadata: object };

export const annotated = <T extends Manifest>(object: T, annotations: Record<string, string>): T => ({
  ...object,
  metadata: {
    ...object.metadata,
    annotations: { ...(object.metadata as { annotations?: object }).annotations, ...annotations },
  },
});

export const inWave = <T extends Manifest>(wave: number, object: T): T =>
  annotated(object, { 'argocd.argoproj.io/sync-wave': String(wave) });

/** The ConfigMap `announced` names the last version whose sync ran its PostSync hook. */
export const aPostSyncHook = (version: string) =>
  annotated(aConfigMap('announced', { version }), { 'argocd.argoproj.io/hook': 'PostSync' });

/** The Release `shards` with two stages, and the member of each: `test` and `live`. */
export const aReleaseWithMembers = (version: string, firstStage: object = {}) => ({
  release: aRelease('shards', version, [ringStage('test', firstStage), ringStage('live')]),
  test: aMember('test', { release: 'shards', ring: 'test', version }),
  live: aMember('live', { release: 'shards', ring: 'live', version }),
});
