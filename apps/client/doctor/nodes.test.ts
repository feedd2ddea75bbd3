import { expect, it } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { describeProxyLag, judgeNodes } from './nodes.ts';

const HOT_PATCH = {
  metadata: { annotations: { 'holdfast.dev/hot-patch': '{"container":"game","paths":["/srv"],"signal":"SIGHUP"}' } },
  spec: { containers: [{ name: 'game', image: 'game:1' }] },
};
const SIDECAR = { spec: { containers: [], initContainers: [{ name: 'proxy', restartPolicy: 'Always' }] } };
const LIMITS = { spec: { containers: [{ name: 'game', resources: { limits: { cpu: '1' } } }] } };

it.each([
  [['v1.31.2'], 'HotPatchUpdate', HOT_PATCH, 'warning', 'older than 1.32 (v1.31.2)'],
  [['v1.31.2', 'v1.34.0'], 'HotPatchUpdate', HOT_PATCH, 'warning', 'gamedeployment/lobby -n games'],
  [['v1.32.0'], 'HotPatchUpdate', HOT_PATCH, 'ok', 'support the features in use'],
  [['v1.31.2'], 'InplaceUpdate', SIDECAR, 'warning', 'native sidecar'],
  [['v1.32.0'], 'InplaceUpdate', LIMITS, 'warning', 'CPU or memory'],
  [['v1.30.0'], 'RollingUpdate', LIMITS, 'ok', 'support the features in use'],
])('kubelets %j with %s (case %#)', (versions, type, template, status, message) => {
  const nodes = versions.map((name) => ({ metadata: { name }, status: { nodeInfo: { kubeletVersion: name } } }));
  const metadata = { name: 'lobby', namespace: 'games' };
  const workload = {
    kind: 'GameDeployment',
    metadata,
    spec: { template, updateStrategy: { type } },
  } as unknown as GameWorkload;
  expect(judgeNodes(nodes, [workload])).toMatchObject([{ status, message: expect.stringContaining(message) }]);
});

const GKE = { 'cloud.google.com/gke-nodepool': 'games' };

it.each([
  [{}, [], /stops 2 s after .* by default/],
  [GKE, [], /stops 11 s after .* GKE's kube-proxy/],
  [GKE, ['--kube-proxy-sync-seconds=4'], /stops 5 s after .* as the chart value/],
])('says which wait applies on nodes with %j and the flags %j', (labels, args, message) => {
  const controller = { metadata: { name: 'holdfast' }, spec: { template: { spec: { containers: [{ args }] } } } };
  expect(describeProxyLag([{ metadata: { name: 'a', labels } }], { controller }).message).toMatch(message);
});
