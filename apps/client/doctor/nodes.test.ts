import { expect, it } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { judgeNodes } from './nodes.ts';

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
