import { expect, test } from 'vitest';
import { NODE_REPORT_ANNOTATION } from '../../../core/compute-node/names.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { judgeNodeAgents } from './node-agents.ts';

const agent = (nodeName: string, status: object, report: object = {}): Pod => ({
  metadata: { name: nodeName, annotations: { [NODE_REPORT_ANNOTATION]: JSON.stringify({ protocol: 2, ...report }) } },
  spec: { nodeName, containers: [] },
  status,
});
const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const FAILED = { initContainerStatuses: [{ name: 'vm', state: { terminated: { exitCode: 1, message: 'no KVM' } } }] };

test('an agent that is still starting is no failure', () => {
  expect(judgeNodeAgents([agent('a', READY), agent('b', {})])).toEqual([
    { status: 'ok', message: '1 of 2 node agents are ready, and none has failed' },
  ]);
});

test('names the nodes whose agent is outdated', () => {
  const agents = [agent('a', READY, { protocol: undefined }), agent('b', READY)];
  expect(judgeNodeAgents(agents)).toMatchObject([
    { message: expect.stringMatching(/^No VM can be placed on a: .* older than/) },
  ]);
});

test('groups the nodes by their reason', () => {
  const agents = [agent('a', FAILED), agent('b', READY, { bridgeError: 'no TAP' }), agent('c', FAILED)];
  expect(judgeNodeAgents(agents)).toMatchObject([
    { status: 'warning', message: 'No VM can be placed on a, c: no KVM' },
    { status: 'warning', message: 'Only VMs in User mode can be placed on b: no TAP' },
  ]);
});

test("warns of the nodes that have disks on the kubelet's file system", () => {
  const disks = [{ id: 'disk' }];
  const agents = [
    agent('shared', READY, { disks, sharesKubeletFileSystem: true }),
    agent('empty', READY, { disks: [], sharesKubeletFileSystem: true }),
    agent('separate', READY, { disks, sharesKubeletFileSystem: false }),
    agent('old', READY, { disks }),
  ];
  expect(judgeNodeAgents(agents)).toMatchObject([
    { status: 'warning', message: expect.stringContaining("the kubelet's file system on shared. ") },
  ]);
});

test('names the kept disks of a node that is short of space, the largest first', () => {
  const holding = (node: string, isShortOfSpace: boolean, ...ids: string[]) =>
    agent(node, READY, { isShortOfSpace, disks: ids.map((id) => ({ id })) });
  const agents = [holding('full', true, 'a', 'b', 'used'), holding('roomy', false, 'c'), holding('busy', true, 'vm')];
  const kept = Object.entries({ a: 300, b: 2048, c: 9000 }).map(
    ([name, sizeMiB]) => ({ metadata: { namespace: 'team', name }, spec: { sizeMiB } }) as ComputeDisk,
  );
  expect(judgeNodeAgents(agents, kept)).toMatchObject([
    {
      status: 'warning',
      message: 'Node full is short of space, and has disks that no VM uses: team/b (2.0 GiB), team/a (300 MiB)',
    },
  ]);
});
