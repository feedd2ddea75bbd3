import { expect, test } from 'vitest';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkArgoCd } from './argo-cd.ts';

const LOBBY = { group: 'tkex.tencent.com', kind: 'GameDeployment', namespace: 'default', name: 'lobby' };
const WEB = { group: 'apps', kind: 'Deployment', namespace: 'default', name: 'web' };
const application = (namespace: string, resource = LOBBY) =>
  anObject('Application', `${namespace}/shop`, { status: { resources: [resource] } });
const podOf = (...args: string[]) => ({ template: { spec: { containers: [{ args }] } } });
const web = (annotations = {}) => anObject('Deployment', 'default/web', { spec: podOf() }, { annotations });
const watcher = (namespace: string, readyReplicas = 1) =>
  anObject('Deployment', 'operators/watcher', {
    spec: podOf('argocd-watcher', namespace ? `--namespace=${namespace}` : '--all-namespaces'),
    status: { readyReplicas },
  });
const annotations = { 'argocd.argoproj.io/tracking-id': 'shop:tkex.tencent.com/GameDeployment:default/lobby' };
const TRACKED = anObject('GameDeployment', 'default/lobby', {}, { annotations });
const START = /^warning: .* in argocd, .*: shop Fix: .* --set argoCd.namespace=argocd`/;

test.each([
  ['no Argo CD', [anObject('GameDeployment', 'default/lobby')], []],
  ['no watcher', [application('argocd')], [START]],
  ['a watcher', [application('argocd'), watcher('argocd')], [/^ok/]],
  ['a watcher of all namespaces', [application('argocd'), watcher('')], [/^ok/]],
  ['a watcher of the wrong namespace', [application('argocd'), watcher('other')], [START]],
  [
    'a watcher without a pod',
    [application('argocd'), watcher('argocd', 0)],
    [/^warning: .*describe deployment\/watch/],
  ],
  ['two namespaces', [application('team'), application('argocd'), watcher('argocd')], [/in team, .* Move these/]],
  ['a plain Deployment', [application('argocd', WEB), web()], []],
  ['an opted-in Deployment', [application('argocd', WEB), web({ 'holdfast.dev/canary': '{}' })], [START]],
  ['Argo CD in another cluster', [TRACKED], [/^skipped: Argo CD manages gamedeployment\/lobby .* in this cluster/]],
])('%s', async (_, objects, patterns) => {
  expect(linesOf(await checkArgoCd(doctorContext(objects)))).toEqual(
    patterns.map((pattern) => expect.stringMatching(pattern)),
  );
});

test('tells the user of one namespace which workloads depend on the watcher', async () => {
  expect(linesOf(await checkArgoCd(doctorContext([TRACKED], { isRestricted: true })))).toEqual([
    expect.stringMatching(/^skipped: Argo CD manages gamedeployment\/lobby .* you may not list/),
    expect.stringMatching(/^skipped: .* only default/),
  ]);
});
