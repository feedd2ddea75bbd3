/** Runs `holdfast vm migrate` as a user with a namespace token and no route to Temporal, against simulated agents. */

import { copyFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { BEHAVIOR_LABEL } from '../compute-node/simulated-transfer.ts';

let plane: ControlPlane;
let userFlags: string[];
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
  await plane.kubectl('create', 'serviceaccount', 'ana');
  for (const role of ['holdfast-view', 'holdfast-edit'])
    await plane.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, '--serviceaccount=default:ana');
  const path = `${plane.stack.kubeconfig}.ana`;
  copyFileSync(plane.stack.kubeconfig, path);
  const token = (await plane.kubectl('create', 'token', 'ana')).trim();
  await plane.kubectl('--kubeconfig', path, 'config', 'set-credentials', 'devstack', `--token=${token}`);
  userFlags = [`--kubeconfig=${path}`, `--temporal-address=127.0.0.1:${(await findPorts(['closed'])).closed}`];
});
afterAll(() => plane?.stop());

const holdfast = (line: string) => plane.holdfast(...line.split(' '), ...userFlags);
const metrics = () => readMetrics(plane.stack, plane.controllers[0]!.url);

async function createVm(name: string, behavior = 'none'): Promise<{ source: string; target: string }> {
  await plane.createVm(name, { network: { mode: 'User' }, podLabels: { [BEHAVIOR_LABEL]: behavior } });
  const source = (await plane.whenStatus(name, { phase: 'Running' })).placement?.node ?? '';
  return { source, target: source === 'node-1' ? 'node-2' : 'node-1' };
}

test('a migration shows each phase and its result, and is counted', async () => {
  const { source, target } = await createVm('db');
  const output = await holdfast(`vm migrate db --node ${target} --reason repair`);
  expect(output).toMatch(
    /Ctrl-C leaves the migration running.*^Preparing.*^Copying.*^Switching.*^Yielded.*^Accepted/ms,
  );
  expect(output).toContain(`computenode/db migrated from node ${source} to node ${target}, live, in `);
  expect(await holdfast('get vm db')).toMatch(/^Migration: .*^LiveMigratable +True.*^migrate +\S+:ana .* repair$/ms);
  expect(await metrics()).toContain('holdfast_computenode_migration_results_total{mode="Live",result="Completed"} 1');
  await expect(holdfast(`vm migrate db --node ${target}`)).rejects.toThrow(`already on node ${target}`);
  await expect(holdfast('vm migrate db --abort')).rejects.toThrow('No migration is under way');
});

test('a failed move gives its reason, and --restart then moves the VM', async () => {
  const { source } = await createVm('busy', 'fail-live');
  await expect(holdfast('vm migrate busy')).rejects.toThrow(
    new RegExp(`did not migrate: .*too fast.* \\(NotConverging\\)\\. It is still on node ${source}`),
  );
  expect(await holdfast('vm migrate busy --restart')).toContain('with a reboot');
});

test('a timeout leaves the migration running, and --abort ends it', async () => {
  const { source } = await createVm('large', 'slow');
  await expect(holdfast('vm migrate large --timeout 1')).rejects.toThrow('within 1 s, but the request stays in effect');
  await plane.whenStatus('large', { migration: { phase: 'Copying' } });
  expect(await holdfast('vm migrate large --abort')).toContain(`stays on node ${source}: its migration was aborted`);
});

test('a migration in doubt shows in the metrics, and --force needs a fenced node', async () => {
  await createVm('unsure', 'silent');
  expect(await holdfast('vm migrate unsure --no-wait')).toBe('computenode/unsure migrate requested\n');
  await expect.poll(metrics).toContain('holdfast_computenode_migration_in_doubt{namespace="default",name="unsure"} 1');
  await expect(holdfast('vm migrate unsure --abort --force')).rejects.toThrow('node.kubernetes.io/out-of-service');
});

test.each([
  ['--force', '--force applies only with --abort'],
  ['--abort --restart', "'--abort' cannot be used with option '--restart'"],
  ['--node Node_2', '--node is "Node_2": must be the name of a node'],
])('vm migrate %s is refused', async (flags, message) => {
  await expect(holdfast(`vm migrate db ${flags}`)).rejects.toThrow(message);
});
