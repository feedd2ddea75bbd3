import { describe, expect, test } from 'vitest';
import type { ConfigMap, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { measureContent } from '../../kubernetes/config-maps.ts';
import { plan } from '../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { makeConditions, makeInput, makeView } from '../../test/support/fixtures/status.ts';
import { newPod } from '../pods/new-pod.ts';
import { conflictsWithRevision } from '../revisions/match-pod-template.ts';
import { findEqualRevision, isRecorded, newControllerRevision, toRevisions } from '../revisions/revisions.ts';
import { LIVE_CONFIG_MAPS_ANNOTATION, RELEASE_LABEL } from '../well-known-keys.ts';
import { EMPTY, type Reading, resolveConfig } from './resolve.ts';
import { hashPodSpec, listSources } from './sources.ts';
import { contentsOf, revisionTemplateOf, withRevisionTemplate } from './template.ts';

const canary = { steps: [{ pause: {} }] };
const uses = {
  variables: (name: string, optional?: boolean) => ({ container: { envFrom: [{ configMapRef: { name, optional } }] } }),
  files: (name: string) => ({
    container: { volumeMounts: [{ name: 'v', mountPath: '/v' }] },
    volumes: [{ name: 'v', configMap: { name } }],
  }),
};

function using({ container, ...rest }: { container: object }, image = 'game:1'): PodTemplateSpec {
  const { metadata, spec } = templateOf(image);
  return { metadata, spec: { ...spec, ...rest, containers: [{ ...spec.containers[0]!, ...container }] } };
}

const [VARIABLES, FILES] = [using(uses.variables('rules')), using(uses.files('rules'))];
const content = (hash: string, bytes = 10): Reading => ({ hash, bytes, keys: [] });
const aConfigMap = (data: Record<string, string>, metadata = {}): ConfigMap => ({
  metadata: { name: 'rules', ...metadata },
  data,
});

/** `live` is the content of every ConfigMap. */
function resolved(
  template: PodTemplateSpec,
  live: Reading,
  spec = {},
  { status, metadata }: { status?: object; metadata?: object } = {},
) {
  const plain = aWorkload({ template, updateStrategy: { canary }, ...spec });
  const workload = { ...plain, metadata: { ...plain.metadata, ...metadata }, status };
  const readings = new Map(listSources(workload).map(({ configMap }) => [configMap, live]));
  readings.set('holdfast-config-old', content('old'));
  return { ...workload, status: { config: resolveConfig(workload, { readings, recordedHashes: new Set() }) } };
}
const hashesOf = (...args: Parameters<typeof resolved>) =>
  contentsOf(revisionTemplateOf(resolved(...args))).map(({ hash }) => hash);
const NO_STEPS = { updateStrategy: {} };
const versioned = resolved(VARIABLES, content('a'));

test.each<[string, Parameters<typeof resolved>, (string | undefined)[]]>([
  ['steps', [VARIABLES, content('a')], ['a']],
  ['no steps', [VARIABLES, content('a'), NO_STEPS], []],
  ['a Release', [VARIABLES, content('a'), NO_STEPS, { metadata: { labels: { [RELEASE_LABEL]: 'all' } } }], ['a']],
  ['removed steps', [VARIABLES, content('b'), NO_STEPS, { status: versioned.status }], ['b']],
  ['an entry in spec.config', [VARIABLES, content('a'), { config: [{ configMap: 'rules' }] }], ['a']],
  [
    'an opt-out',
    [VARIABLES, content('a'), {}, { metadata: { annotations: { [LIVE_CONFIG_MAPS_ANNOTATION]: 'x, rules' } } }],
    [],
  ],
  ["the cluster's CA", [using(uses.files('kube-root-ca.crt')), content('a')], []],
  ['a CA bundle', [FILES, measureContent(aConfigMap({ ca: '# Root\n-----BEGIN CERTIFICATE-----' }))], []],
  ['a controller', [FILES, measureContent(aConfigMap({}, { ownerReferences: [{ controller: true }] }))], []],
  ['a missing ConfigMap', [VARIABLES, undefined], []],
  ['a deleted ConfigMap', [VARIABLES, undefined, {}, { status: versioned.status }], [undefined]],
  ['a missing optional one', [using(uses.variables('rules', true)), undefined], [measureContent(aConfigMap({})).hash]],
  ['a refused snapshot', [VARIABLES, { error: 'over quota' }], []],
  ['too many copies', [FILES, content('a', 1e6), { replicas: 100 }], []],
])('the contents of a revision with %s', (_, args, hashes) => {
  expect(hashesOf(...args)).toEqual(hashes);
  expect(resolved(...args).status.config.problem !== undefined).toBe(hashes.includes(undefined));
});

test('EMPTY is the content of an empty ConfigMap', () => expect(EMPTY).toEqual(measureContent(aConfigMap({}))));

test('a rollback of an unlisted ConfigMap ends with the pod spec', () => {
  const rollback = { to: 'old', from: 'a', generation: 1, podSpec: hashPodSpec(VARIABLES.spec) };
  const spec = { config: [{ configMap: 'rules', rollback }] };
  expect(revisionTemplateOf(resolved(VARIABLES, content('a'), spec))).toEqual(
    revisionTemplateOf(resolved(VARIABLES, content('old'))),
  );
  expect(hashesOf(using(uses.variables('rules'), 'game:2'), content('a'), spec)).toEqual(['a']);
});

const record = (workload: ReturnType<typeof resolved>, number: number) =>
  newControllerRevision(withRevisionTemplate(workload), number, `r${number}`);

describe('a revision from before the ConfigMap belonged to it', () => {
  const before = record(resolved(VARIABLES, content('a'), NO_STEPS), 1);
  const find = (objects: (typeof before)[], hash: string) =>
    findEqualRevision(
      toRevisions(objects),
      revisionTemplateOf(resolved(VARIABLES, content(hash))),
      new Set(),
      undefined,
    );

  test('stays the update revision, and adopts the content', () => {
    const equal = find([before], 'a');
    expect(equal?.name).toBe('r1');
    expect(isRecorded(toRevisions([before]), equal, revisionTemplateOf(versioned))).toBe(false);
    // 0.9.0 reads only the data.
    expect(record(versioned, 1).data).toEqual(before.data);
  });

  test('is not taken for a later edit', () => expect(find([before, record(versioned, 2)], 'b')).toBeNull());

  test('has pods that still match it', () => {
    const pod = newPod(versioned, toRevisions([before])[0]!, 'lobby-a');
    expect(conflictsWithRevision(versioned, toRevisions([record(versioned, 1)])[0]!, pod)).toBe(false);
  });
});

const [ROLLING, IN_PLACE] = ['RollingUpdate', 'InplaceUpdate'];

test.each<[string, string, PodTemplateSpec, PodTemplateSpec, 'own' | 'original', string, string]>([
  ['files', ROLLING, FILES, FILES, 'own', 'b', 'patch-images'],
  ['files', ROLLING, FILES, FILES, 'original', 'b', 'patch-images'],
  ['aborted files', ROLLING, FILES, FILES, 'original', 'a', 'delete'],
  ['aborted files', IN_PLACE, FILES, FILES, 'original', 'a', 'delete'],
  ['aborted files', ROLLING, FILES, FILES, 'own', 'a', 'patch-images'],
  ['files and an image', ROLLING, FILES, using(uses.files('rules'), 'game:2'), 'own', 'b', 'delete'],
  ['renamed files', ROLLING, FILES, using(uses.files('rules-2')), 'own', 'b', 'delete'],
  ['renamed files', IN_PLACE, FILES, using(uses.files('rules-2')), 'original', 'b', 'delete'],
  ['variables', ROLLING, VARIABLES, VARIABLES, 'own', 'b', 'delete'],
  ['files and an image', IN_PLACE, FILES, using(uses.files('rules'), 'game:2'), 'original', 'b', 'close-gate'],
  ['files and an image', IN_PLACE, FILES, using(uses.files('rules'), 'game:2'), 'original', 'a', 'delete'],
  ['an opt-out', IN_PLACE, FILES, using(uses.files('rules')), 'own', 'none', 'delete'],
])('%s under %s (%#)', (_, type, from, to, reads, live, act) => {
  const spec = { replicas: 1, updateStrategy: { type, canary, maxUnavailable: 1, maxSurge: 0 } };
  const [old, next] = [
    resolved(from, content('a'), spec),
    resolved(to, live === 'none' ? undefined : content('b'), spec),
  ];
  const revisions = toRevisions([record(old, 1), record(next, 2)]);
  const pod = aPod('r1').build();
  const created = reads === 'own' ? newPod(old, revisions[0]!, pod.metadata.name, 'id') : from;
  pod.spec = { ...pod.spec, ...created.spec };
  const workload = live === 'a' ? resolved(to, content('a'), spec) : next;
  expect(plan({ workload, revisions, pods: [pod] }).moves).toMatchObject([{ act }]);
});

test.each<[string, 'Aborted' | 'Progressing', object, boolean]>([
  ['an abort', 'Aborted', { hash: 'b' }, true],
  ['a rollback', 'Progressing', { hash: 'a', isRolledBack: true }, true],
  ['a canary', 'Progressing', { hash: 'b' }, false],
  ['an abort of something else', 'Aborted', { hash: 'a' }, false],
])('during %s, the status names the pods that read the edited original', (_, phase, live, isNamed) => {
  const stable = resolved(FILES, content('a'));
  const revisions = toRevisions([record(stable, 1)]);
  const pods = [{ ...aPod('r1').build(), spec: FILES.spec }, newPod(stable, revisions[0]!, 'lobby-new', 'id')];
  const status = { config: { specHash: '', contents: [], implicit: [{ configMap: 'rules', ...live }] } };
  const planInput = { revisions, pods, stableRevision: 'r1' };
  const input = makeInput({ status, planInput, reached: true, counts: { updated: 0 } }, { view: makeView({ phase }) });
  const conditions = makeConditions(input);
  const advice = `Revert ConfigMap rules. These pods have no copy of it, and still read the edit: ${pods[0]!.metadata.name}.`;
  expect(conditions.find(({ type }) => type === 'Degraded')?.message === advice).toBe(isNamed);
  expect(JSON.stringify(conditions).includes('All pods are back')).toBe(phase === 'Aborted' && !isNamed);
});
