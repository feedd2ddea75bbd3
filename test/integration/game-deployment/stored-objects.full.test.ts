/**
 * Invalid objects that were stored under a less strict CRD. The error is reported with its field path and blocks only
 * the update. These tests use Holdfast's CRDs without their CEL validation rules.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { gameStatefulSet } from '../game-stateful-set/manifests.ts';
import { GameFixture } from './fixture.ts';
import { type GameNamespace, uidsOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

vi.setConfig({ maxConcurrency: 10 });

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const GROUP = 'tkex.tencent.com';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.install();
  for (const plural of ['gamedeployments', 'gamestatefulsets']) await removeValidationRules(`${plural}.${GROUP}`);
  await eventually('the validation rules are removed', async () => (await dryRunInvalidWorkload()).status === 201);
  await fixture.startController();
});
afterAll(() => fixture?.close());

async function removeValidationRules(name: string): Promise<void> {
  const { body } = await fixture.stack.api('GET', `${CRDS}/${name}`);
  expect(await fixture.kubectl(['replace', '-f', '-'], JSON.stringify(withoutRules(body)))).toMatchObject({ code: 0 });
}

function withoutRules(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutRules);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).filter(([key]) => key !== 'x-kubernetes-validations');
  return Object.fromEntries(entries.map(([key, child]) => [key, withoutRules(child)]));
}

const dryRunInvalidWorkload = () =>
  fixture.stack.api(
    'POST',
    `/apis/${GROUP}/v1alpha1/namespaces/default/gamestatefulsets?dryRun=All`,
    withSpec(gameStatefulSet('nonsense'), { serviceName: 'No Name', selector: { matchLabels: { app: 'a b' } } }),
  );

type Spec = Record<string, unknown> & { template: { metadata: { labels: Record<string, string> } } };

function withSpec(manifest: Record<string, unknown>, spec: object): Record<string, unknown> {
  return { ...manifest, spec: { ...(manifest.spec as Spec), ...spec } };
}

/** Returns a copy of the manifest with additional pod labels. */
function withPodLabels(
  manifest: Record<string, unknown>,
  extraLabels: Record<string, string>,
): Record<string, unknown> {
  const { template } = manifest.spec as Spec;
  const labels = { ...template.metadata.labels, ...extraLabels };
  return withSpec(manifest, { template: { ...template, metadata: { ...template.metadata, labels } } });
}

async function untilRejected(ns: GameNamespace, name = 'lobby'): Promise<string> {
  await ns.untilReason(name, 'Ready', 'InvalidTemplate');
  return ns.untilReason(name, 'Progressing', 'InvalidTemplate');
}

/** Scales from two pods to three and deletes an original one. Both new pods must run the old image. */
async function expectScalingAndReplacement(ns: GameNamespace): Promise<void> {
  const before = await ns.untilPods({ 'game:1': 2 });
  await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
  await ns.untilPods({ 'game:1': 3 });
  const [deleted] = before;
  await ns.kubectl('delete', 'pod', deleted?.metadata.name ?? '', '--wait=false');
  await ns.eventually('the pod is deleted', async () => !uidsOf(await ns.pods()).includes(deleted?.metadata.uid ?? ''));
  const after = uidsOf(await ns.untilPods({ 'game:1': 3 }));
  expect(uidsOf(before).filter((uid) => after.includes(uid))).toHaveLength(1);
}

describe.concurrent('a template', () => {
  it('with an invalid label blocks updates until fixed, but not scaling or pod replacement', async () => {
    const ns = await fixture.namespace('bad-label');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    const next = gameDeployment('lobby', { replicas: 2, image: 'game:2' });
    await ns.apply(withPodLabels(next, { version: 'v1+build' }));
    expect(await untilRejected(ns)).toContain('The API server rejected spec.template.metadata.labels: ');
    await ns.untilEvent('InvalidTemplate');
    await expectScalingAndReplacement(ns);
    await ns.apply(withPodLabels(gameDeployment('lobby', { replicas: 3, image: 'game:3' }), { version: 'v1-build' }));
    await ns.untilPods({ 'game:3': 3 });
    await ns.untilReady('lobby');
  });

  it('that does not match the selector blocks only updates, and revision numbers keep increasing', async () => {
    const ns = await fixture.namespace('left-selector');
    const selector = {
      matchLabels: { app: 'lobby' },
      matchExpressions: [{ key: 'tier', operator: 'Exists' as const }],
    };
    const version = (image: string, replicas: number) => gameDeployment('lobby', { replicas, image, selector });
    await ns.apply(withPodLabels(version('game:1', 2), { tier: 'gold' }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.apply(version('game:2', 2));
    expect(await untilRejected(ns)).toContain(
      'spec.template.metadata.labels: the selector would not match a pod, it requires a label tier',
    );
    await ns.untilEvent('InvalidTemplate');
    await expectScalingAndReplacement(ns);
    await ns.apply(version('game:3', 3));
    await ns.until(
      'the third template is observed',
      'lobby',
      ({ metadata, status }) => status?.observedGeneration === metadata.generation,
    );
    await untilRejected(ns);
    expect(await revisionNumbers(ns)).toEqual([1, 2, 3]);
    await ns.apply(withPodLabels(version('game:4', 3), { tier: 'gold' }));
    await ns.untilPods({ 'game:4': 3 });
    await ns.untilReady('lobby');
    expect(await revisionNumbers(ns)).toEqual([1, 2, 3, 4]);
  });

  it('with an invalid selector is reported and creates no pods', async () => {
    const ns = await fixture.namespace('bad-selector');
    const selector = { matchLabels: { app: 'lobby', version: 'v1+build' } };
    await ns.apply(withPodLabels(gameDeployment('lobby', { replicas: 2, selector }), { version: 'v1+build' }));
    expect(await untilRejected(ns)).toContain('spec.selector.matchLabels: version=v1+build is not a valid label');
    expect(await ns.pods()).toEqual([]);
  });
});

describe.concurrent('a GameStatefulSet', () => {
  const claims = (...names: string[]) => names.map((name) => ({ metadata: { name }, spec: {} }));

  it.each([
    ['a service name', 'bad-service', { serviceName: 'World.eu' }, 'spec.serviceName: '],
    [
      'a claim template name',
      'bad-claim',
      { volumeClaimTemplates: claims('saves', 'Logs') },
      'spec.volumeClaimTemplates[1].metadata.name: ',
    ],
  ])(
    'reports %s that is invalid by its field path, and recovers once it is fixed',
    async (_name, prefix, spec, want) => {
      const ns = await fixture.namespace(prefix);
      await ns.apply(withSpec(gameStatefulSet('lobby', { replicas: 1 }), spec));
      await ns.statefulSets.untilReason('lobby', 'Ready', 'InvalidTemplate');
      expect(await ns.statefulSets.untilReason('lobby', 'Progressing', 'InvalidTemplate')).toContain(want);
      await ns.apply(gameStatefulSet('lobby', { replicas: 1 }));
      await ns.untilPods({ 'game:1': 1 });
      await ns.statefulSets.untilReady('lobby');
    },
  );
});

async function revisionNumbers(ns: GameNamespace): Promise<number[]> {
  const path = `/apis/apps/v1/namespaces/${ns.name}/controllerrevisions`;
  const { body } = await fixture.stack.api('GET', path);
  return (body as { items: { revision: number }[] }).items.map(({ revision }) => revision).sort((a, b) => a - b);
}
