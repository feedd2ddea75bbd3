/** What the chart renders for a list of namespaces. namespaces.full.test.ts runs a controller with it. */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { IMAGE } from './render-chart.ts';

const LISTED = ['team-a', 'team-b'];
const EVERY_FEATURE = {
  image: IMAGE,
  crds: { install: false },
  admission: { enabled: true, namespaceSelector: { matchLabels: { games: 'true' } } },
  deployments: { mode: 'opt-in' },
  hooks: { providers: ['job'] },
  hookKinds: ['configmaps.v1=ConfigMap'],
  execHooks: { enabled: true },
  deleteProtection: true,
  vm: { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE },
};

let stack: Devstack;
let cluster: Commands;
let confined: Awaited<ReturnType<typeof render>>;

async function render(values: object) {
  const args = ['template', 'holdfast', 'deploy/chart', '--namespace=holdfast-system'];
  const documents = parseAllDocuments(await cluster.helm(args, { ...EVERY_FEATURE, ...values }));
  return documents.map((document) => document.toJS()).filter((object) => object !== null);
}

const ofKind = (wanted: string) => confined.filter(({ kind }) => kind === wanted);

beforeAll(async () => {
  stack = await startTestCluster();
  cluster = commandsFor(stack.env);
  confined = await render({ namespaces: LISTED, allocator: { namespaces: ['team-a'] } });
});
afterAll(() => stack?.stop());

test('ClusterRoleBindings grant exactly the resources that have no namespace', async () => {
  const names = (await cluster.kubectl('api-resources', '--namespaced=false', '--output=name')).split('\n');
  const withoutNamespace = new Set(names.map((name) => name.split('.')[0]));
  const resourcesOf = (roles: typeof confined): string[] =>
    roles.flatMap(({ rules }) => rules).flatMap(({ resources }) => resources.map((path: string) => path.split('/')[0]));
  const bound = ofKind('ClusterRoleBinding')
    .filter(({ subjects }) => subjects[0].kind === 'ServiceAccount')
    .map(({ roleRef }) => roleRef.name);
  const clusterWide = resourcesOf(ofKind('ClusterRole').filter(({ metadata }) => bound.includes(metadata.name)));
  expect(clusterWide).toContain('nodes');
  expect(clusterWide.filter((resource) => !withoutNamespace.has(resource))).toEqual([]);
  expect(resourcesOf(ofKind('Role')).filter((resource) => withoutNamespace.has(resource))).toEqual([]);
  const places = new Set(ofKind('RoleBinding').map(({ metadata }) => metadata.namespace));
  expect([...places].sort()).toEqual(['holdfast-allocator', 'holdfast-system', 'holdfast-vm-system', ...LISTED]);
});

test('what holds something back is limited to the list, and what protects is not', () => {
  const inList = { key: 'kubernetes.io/metadata.name', operator: 'In', values: LISTED };
  for (const { name, namespaceSelector } of ofKind('ValidatingWebhookConfiguration')[0].webhooks)
    if (name !== 'last-replica.holdfast.dev')
      expect(namespaceSelector).toEqual({ matchLabels: { games: 'true' }, matchExpressions: [inList] });
  const limited = ofKind('ValidatingAdmissionPolicy').flatMap(({ metadata, spec }) =>
    isDeepStrictEqual(spec.matchConstraints.namespaceSelector, { matchExpressions: [inList] }) ? metadata.name : [],
  );
  expect(limited.sort()).toEqual([
    'holdfast-delete-protection-crds',
    'holdfast-delete-protection-hook-templates',
    'holdfast-delete-protection-workloads',
    'holdfast-deployment-warnings',
    'holdfast-keep-canary-steps',
    ...['gamedeployments', 'gamestatefulsets', 'hooktemplates', 'playerguards', 'services'].map(
      (kind) => `holdfast-keep-roles-${kind}`,
    ),
    'holdfast-locked-claims',
    'holdfast-one-server-per-world',
    'holdfast-replica-sets',
    'holdfast-service-in-use',
    'holdfast-still-being-deleted',
  ]);
});

test('the controller and the admission server get the list', () => {
  const withFlag = ofKind('Deployment').filter(({ spec }) =>
    spec.template.spec.containers[0].args.includes('--namespaces=team-a,team-b'),
  );
  expect(withFlag.map(({ metadata }) => metadata.name).sort()).toEqual(['holdfast', 'holdfast-admission']);
});

test.each([
  [{ namespaces: ['team-*'] }, /namespaces.0.*does not match pattern/i],
  [{ namespaces: LISTED, allocator: { namespaces: ['team-c'] } }, 'allocator.namespaces: team-c is not in namespaces'],
  [{ namespaces: LISTED, deployments: { mode: 'replace' } }, 'cannot be combined with deployments.mode=replace'],
  [{ extraArgs: ['--namespaces=team-a'] }, 'use the value `namespaces`'],
])('refuses %j', (values, message) => expect(render(values)).rejects.toThrow(message));
