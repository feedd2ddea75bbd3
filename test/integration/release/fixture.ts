/** Manifests of Releases and their members, and waits for their status. */
import { createServer } from 'node:http';
import type { Release } from '../../../crds/release/release.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { listenForTest } from '../../support/loopback-server.ts';

export const aRelease = (name: string, version: string, stages: object[], spec: object = {}) => ({
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'Release',
  metadata: { name },
  spec: { version, stages, ...spec },
});

export const ringStage = (name: string, fields: object = {}) => ({
  name,
  selector: { matchLabels: { ring: name } },
  ...fields,
});

export interface MemberOptions {
  release: string;
  ring: string;
  version: string;
  kind?: 'GameDeployment' | 'GameStatefulSet' | 'Deployment';
  spec?: object;
}

/** Its image is `game:<version>`. */
export function aMember(name: string, { release, ring, version, kind = 'GameDeployment', spec }: MemberOptions) {
  const isPlain = kind === 'Deployment';
  return {
    apiVersion: isPlain ? 'apps/v1' : 'tkex.tencent.com/v1alpha1',
    kind,
    metadata: {
      name,
      labels: { 'holdfast.dev/release': release, ring },
      annotations: { 'holdfast.dev/version': version, ...(isPlain && { 'holdfast.dev/canary': '{}' }) },
    },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name: 'game', image: `game:${version}` }] },
      },
      ...(kind === 'GameStatefulSet' && { serviceName: name }),
      ...(!isPlain && { updateStrategy: { type: 'InplaceUpdate' } }),
      ...spec,
    },
  };
}

export const listOf = (items: object[]) => ({ apiVersion: 'v1', kind: 'List', items });

/** Waits for the reason of `Ready` at the current generation, in `stage` if that is given. */
export async function untilRelease(
  cluster: Pick<Commands, 'get'>,
  name: string,
  reason: string,
  stage?: string,
): Promise<Release & { message: string }> {
  const read = async () => {
    const release: Release = await cluster.get(`release/${name}`);
    const ready = release.status?.conditions?.find(({ type }) => type === 'Ready');
    const isCurrent = ready?.observedGeneration === release.metadata.generation;
    const isThere = isCurrent && ready?.reason === reason && (!stage || release.status?.currentStage === stage);
    if (!isThere) throw new Error(`${release.status?.currentStage}: ${ready?.reason}: ${ready?.message}`);
    return { ...release, message: ready.message ?? '' };
  };
  return await eventually(`release/${name} is ${reason}`, read);
}

/** The distinct images of each workload's pods, by the label `app`. */
export async function readImages(cluster: Pick<Commands, 'get'>): Promise<Record<string, string>> {
  const { items } = await cluster.get('pods', '--selector=app');
  const images: Record<string, Set<string>> = {};
  for (const { metadata, spec } of items) {
    images[metadata.labels.app] ??= new Set();
    if (!metadata.deletionTimestamp) images[metadata.labels.app]?.add(spec.containers[0].image);
  }
  return Object.fromEntries(Object.entries(images).map(([app, set]) => [app, [...set].sort().join()]));
}

/** A HookTemplate `check` that asks a loopback server. `judge` gets the version and the stage. */
export async function serveCheck(judge: (version: string, stage: string) => boolean | Promise<boolean>) {
  const server = createServer((request, response) => {
    const [, version = '', stage = ''] = (request.url ?? '').split('/');
    void Promise.resolve(judge(version, stage)).then((isGood) => response.end(JSON.stringify({ ok: Number(isGood) })));
  });
  const url = `http://127.0.0.1:${await listenForTest(server)}/{{args.ReleaseVersion}}/{{args.StageName}}`;
  const metric = { name: 'ok', successCondition: 'asInt(result) == 1', provider: { web: { url, jsonPath: '{$.ok}' } } };
  return {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'HookTemplate',
    metadata: { name: 'check' },
    spec: { metrics: [metric] },
  };
}
