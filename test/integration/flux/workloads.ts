/** The manifests that the tests commit, and what their pods run. */
import { expect } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aManifest, type Kind, type Shape } from '../plan/fixture.ts';
import { aMember, aRelease, ringStage } from '../release/fixture.ts';
import { type App, until } from './app.ts';

export const KINDS: Kind[] = ['GameDeployment', 'GameStatefulSet', 'Deployment'];
export const nameOf = (kind: Kind): string => kind.toLowerCase();
export const refOf = (kind: Kind): string => `${nameOf(kind)}/${nameOf(kind)}`;

export const CANARY = { steps: [{ partition: 1 }, { pause: {} }] };

/** Two pods. A new template reaches one of them, and then waits for a person. */
export function aCanary(
  kind: Kind,
  version: string,
  { spec, container, ...shape }: Shape = {},
  canary: object = CANARY,
) {
  const isPlain = kind === 'Deployment';
  return aManifest(nameOf(kind), {
    kind,
    metadata: isPlain ? { annotations: { 'holdfast.dev/canary': JSON.stringify(canary) } } : {},
    spec: { replicas: 2, ...(!isPlain && { updateStrategy: { canary } }), ...spec },
    container: { image: `game:${version}`, ...container },
    ...shape,
  });
}

export const allCanaries = (version: string) => KINDS.map((kind) => aCanary(kind, version));

export const UNSCHEDULABLE = { podSpec: { nodeSelector: { pool: 'none' } } };

/** The first stage waits for a person, and so the other members are held. */
export const theRelease = (version: string) =>
  aRelease('shards', version, [ringStage('test', { pause: {} }), ringStage('live', { maxConcurrent: 2 })]);

export const theMembers = (version: string) =>
  KINDS.map((kind, index) =>
    aMember(nameOf(kind), { kind, version, release: 'shards', ring: index === 0 ? 'test' : 'live' }),
  );

export const aWholeRelease = (version: string) => [theRelease(version), ...theMembers(version)];

/** The versions of each workload's pods, in the order of `KINDS`: `1,2 1,1`. */
export async function readVersions(app: App): Promise<string> {
  const pods: Pod[] = await app.readPods();
  const versionsOf = (kind: Kind) =>
    pods
      .filter(({ metadata }) => metadata.labels?.app === nameOf(kind))
      .map(({ spec }) => spec.containers[0]?.image?.split(':')[1])
      .sort();
  return KINDS.map(versionsOf)
    .filter((versions) => versions.length > 0)
    .join(' ');
}

export const untilVersions = (app: App, expected: string) =>
  until(async () => expect(await readVersions(app)).toBe(expected));

export async function untilReason(app: App, ref: string, reason: string): Promise<void> {
  await until(async () =>
    expect((await app.get(ref)).status.conditions).toContainEqual(expect.objectContaining({ reason })),
  );
}

export const readPodIds = async (app: App): Promise<string[]> =>
  (await app.readPods()).map(({ metadata }: Pod) => metadata.uid).sort();

/** Waits until `holdfast status` has this exit code: 0 is done, 3 waits for a person, and 4 has failed. */
export async function untilStatus(app: App, code: number, kinds: Kind[] = KINDS): Promise<void> {
  for (const kind of kinds)
    await until(async () => expect(await app.tryHoldfast('status', refOf(kind))).toMatchObject({ code }));
}
