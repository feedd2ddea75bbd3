/** One scenario with `spec.config`, which the tests of Helm, Argo CD and Flux each run with their tool. */
import { expect } from 'vitest';
import { COPY_LABEL } from '../../../core/config-maps/copies.ts';
import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import type { ConfigMap, Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { aConfigMap, aLobby, PAUSED_CANARY } from '../argocd/manifests.ts';

type Cluster = Pick<Commands, 'get' | 'holdfast'>;

export interface DeliveryTool {
  /** Starts to apply the objects. */
  deliver(objects: object[]): Promise<void>;
  /** Waits until the tool says this about the last delivery. */
  reports(state: 'waiting' | 'succeeded' | 'failed'): Promise<unknown>;
  expectNoDrift(): Promise<unknown>;
}

const LOBBY = 'gamedeployment/lobby';

/** The part of a workload's spec that reloads the ConfigMap `rules`. */
export const usingRules = (app: string, version: string, annotations?: object) => ({
  config: [{ configMap: 'rules', reload: true }],
  template: {
    metadata: { labels: { app }, annotations },
    spec: {
      containers: [{ name: 'game', image: `game:${version}`, volumeMounts: [{ name: 'rules', mountPath: '/rules' }] }],
      volumes: [{ name: 'rules', configMap: { name: 'rules' } }],
    },
  },
});

/** Waits for the sorted values of `mode` in the ConfigMaps that the pods mount, such as `lobby=duel lobby=teams`. */
export async function untilModes(cluster: Pick<Cluster, 'get'>, expected: string): Promise<void> {
  const modeOf = async ({ metadata, spec }: Pod) =>
    `${metadata.labels?.app}=${(await cluster.get(`configmap/${listConfigMapNames(spec)[0]}`)).data.mode}`;
  await eventually(`the pods have ${expected}`, async () => {
    const pods: Pod[] = (await cluster.get('pods', '--selector=!holdfast.dev/prewarm')).items;
    expect((await Promise.all(pods.map(modeOf))).sort().join(' ')).toBe(expected);
    return true;
  });
}

const objectsOf = (version: string, mode: string) => [
  aConfigMap('rules', { mode }),
  aLobby(version, PAUSED_CANARY, usingRules('lobby', version, { 'checksum/rules': mode })),
];

/** Holdfast restores a deleted copy under its name, so only the UID shows a prune. */
const readCopyUids = async (cluster: Cluster): Promise<string[]> =>
  (await cluster.get('configmaps', `--selector=${COPY_LABEL}`)).items.map(({ metadata }: ConfigMap) => metadata.uid);

export const untilLobbyPauses = (cluster: Cluster) =>
  eventually('the canary pauses', async () => (await cluster.get(LOBBY)).status.pauseConditions?.length > 0);

export async function expectConfigRollouts(cluster: Cluster, tool: DeliveryTool): Promise<void> {
  await tool.deliver(objectsOf('1', 'duel'));
  await tool.reports('succeeded');
  const copies = await readCopyUids(cluster);
  expect(copies, 'one snapshot, and a copy for each pod').toHaveLength(3);

  await tool.deliver(objectsOf('2', 'teams'));
  await untilModes(cluster, 'lobby=duel lobby=teams');
  await untilLobbyPauses(cluster);
  await cluster.holdfast('resume', LOBBY);
  await tool.reports('succeeded');
  expect((await cluster.get('controllerrevisions')).items).toHaveLength(2);

  await tool.deliver(objectsOf('2', 'bad'));
  await untilModes(cluster, 'lobby=bad lobby=teams');
  await untilLobbyPauses(cluster);
  await tool.reports('waiting');
  await cluster.holdfast('abort', LOBBY);
  await tool.reports('failed');
  await untilModes(cluster, 'lobby=teams lobby=teams');

  await tool.deliver(objectsOf('2', 'teams'));
  await tool.reports('succeeded');
  await tool.expectNoDrift();
  expect(await readCopyUids(cluster)).toEqual(expect.arrayContaining(copies));
}
