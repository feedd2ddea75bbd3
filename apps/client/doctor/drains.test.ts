import { expect, test } from 'vitest';
import { planWebhooks, REACH_CONDITION } from '../../../core/protection/reach.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import {
  aNamespace,
  anObject,
  doctorContext,
  linesOf,
  webhookConfiguration,
} from '../../../test/support/fixtures/doctor.ts';
import { checkDrains } from './drains.ts';
import { readConfiguration } from './webhook.ts';

const fleet = (namespace: string) => anObject('GameDeployment', `${namespace}/arena`, { spec: { fleet: {} } });
const PLAIN = anObject('GameDeployment', 'default/lobby', { spec: {} });
const HOOKED = anObject('GameStatefulSet', 'default/world', { spec: { preDeleteUpdateStrategy: { hook: {} } } });
const WORKLOADS = [aNamespace('default'), fleet('default'), PLAIN, HOOKED];
const HURT = 'gamedeployment/arena -n default, gamestatefulset/world -n default';

function withList(...namespaces: string[]) {
  const names = new Map(namespaces.map((namespace) => [namespace, ['arena']]));
  const { rules, expression } = planWebhooks({ names, selectors: new Map() })[0]!;
  return webhookConfiguration({ rules, matchConditions: [{ name: REACH_CONDITION, expression }] });
}

async function check(objects: KubernetesObject[], options = {}): Promise<string[]> {
  const context = doctorContext(objects, options);
  return linesOf(await checkDrains(context, readConfiguration(context)));
}

test.each([
  ['no webhook', [], `^warning: .* of ${HURT} Fix: .*admission.podRemoval.enabled=true`],
  [
    'a webhook that no leader has written',
    [webhookConfiguration({ rules: undefined })],
    '^problem: .* names no server',
  ],
  ['no list of namespaces', [webhookConfiguration()], '^ok: Evictions and deletions wait'],
  ['a list that has the namespace', [withList('eu', 'default')], '^ok'],
  ['a list that lacks it', [withList('default-2')], '^problem: .* names no server in default, .* Fix: The leader'],
  ['only other webhooks', [webhookConfiguration({ name: 'other' })], '^warning: .*podRemoval.enabled'],
])('%s', async (_, objects, pattern) => {
  expect(await check([...WORKLOADS, ...objects])).toEqual([expect.stringMatching(pattern)]);
});

test('does not warn if no workload would be hurt', async () => {
  expect(await check([PLAIN])).toEqual([expect.stringMatching(/^ok: No workload/)]);
});

test('a guard needs the webhook too, and pods that Karpenter evicts', async () => {
  const guard = anObject('PlayerGuard', 'default/world', { spec: { selector: {}, players: {} } });
  const template = { spec: { tolerations: [{ operator: 'Exists' }] } };
  expect(await check([guard, anObject('Deployment', 'default/world', { spec: { template } })])).toEqual([
    expect.stringMatching(/^warning: Drains do not wait.* playerguard\/world/),
    expect.stringMatching(/^warning: .*deployment\/world .*Karpenter/),
  ]);
});

test.each<[object, object, boolean]>([
  [{ fleet: {} }, { operator: 'Exists' }, true],
  [{ preDeleteUpdateStrategy: { hook: {} } }, { key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }, true],
  [{ fleet: {} }, { operator: 'Exists', effect: 'NoExecute' }, false],
  [{ fleet: {} }, { key: 'games', operator: 'Exists' }, false],
  [{}, { operator: 'Exists' }, false],
])('%j with the toleration %j warns of Karpenter: %s', async (spec, toleration, warns) => {
  const template = { spec: { tolerations: [toleration] } };
  const workload = anObject('GameDeployment', 'default/arena', { spec: { ...spec, template } });
  const lines = await check([aNamespace('default'), workload, webhookConfiguration()]);
  const warning = expect.stringMatching(
    /^warning: .*gamedeployment\/arena .*Karpenter.* Fix: .*spec.template.spec.tolerations/,
  );
  expect(lines).toEqual([expect.stringMatching(/^ok/), ...(warns ? [warning] : [])]);
});

const except = (name: string) => ({
  matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: [name] }],
});

test.each([
  ['eu', { matchLabels: { games: 'true' } }, 'kubectl label --overwrite namespace eu games=true'],
  ['eu', except('eu'), '--set admission.namespaceSelector=null'],
  ['eu', { matchLabels: { 'kubernetes.io/metadata.name': 'default' } }, '--set admission.namespaceSelector=null'],
  ['kube-system', except('kube-system'), 'Move these workloads'],
])('names the workloads in %s, which %j leaves out', async (name, namespaceSelector, fix) => {
  const selected = [aNamespace('default', { games: 'true' }), fleet('default')];
  const configuration = webhookConfiguration({ namespaceSelector });
  expect(await check([...selected, aNamespace(name), fleet(name), configuration])).toEqual([
    expect.stringMatching(`^warning: .* of gamedeployment/arena -n ${name} Fix: .*${fix}`),
  ]);
});

test('bounds the warnings', async () => {
  const names = Array.from({ length: 40 }, (_, index) => `team-${index}`);
  const configuration = webhookConfiguration({ namespaceSelector: { matchLabels: { games: 'true' } } });
  const lines = await check([configuration, ...names.flatMap((name) => [aNamespace(name), fleet(name)])]);
  expect(lines.slice(5)).toEqual([expect.stringMatching(/^warning: 35 more/)]);
});

test('tells the user of one namespace which workloads depend on the webhook', async () => {
  expect(await check([...WORKLOADS, fleet('other')], { isRestricted: true })).toEqual([
    `skipped: You may not read whether drains wait for ${HURT}`,
    expect.stringMatching(/^skipped: .* only default/),
  ]);
});
