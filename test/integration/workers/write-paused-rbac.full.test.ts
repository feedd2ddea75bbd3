/** Runs a controller with the default RBAC permissions, which do not allow it to set `spec.updateStrategy.paused`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { GameFixture } from '../game-deployment/fixture.ts';
import { canary, gameDeployment } from '../game-deployment/manifests.ts';
import { getSpecPause, resumePausesViaSpec, WRITE_PAUSED_OPT_IN } from '../game-deployment/write-paused.ts';

let fixture: GameFixture;

/** Writes a kubeconfig for the service account that `holdfast install` creates. */
async function writeServiceAccountKubeconfig(): Promise<string> {
  const { stdout, stderr } = await fixture.kubectl(['create', 'token', 'holdfast', '-n', 'holdfast-system']);
  expect(stderr).toBe('');
  const config = parse(readFileSync(fixture.stack.kubeconfig, 'utf8'));
  config.users[0].user = { token: stdout.trim() };
  const path = `${fixture.stack.kubeconfig}-of-holdfast`;
  writeFileSync(path, stringify(config), { mode: 0o600 });
  return path;
}

beforeAll(async () => {
  fixture = await GameFixture.install();
  await fixture.startController(await writeServiceAccountKubeconfig());
});
afterAll(() => fixture?.close());

test('pauses and suggests --write-paused without the permission, and writes the pause once it is granted', async () => {
  const ns = await fixture.namespace('rbac');
  const steps = [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }];
  await ns.apply(gameDeployment('lobby', { replicas: 3, annotations: WRITE_PAUSED_OPT_IN, ...canary(steps) }));
  await ns.untilPods({ 'game:1': 3 });
  await ns.untilReady('lobby');
  await ns.setImage('lobby', 'game:2');
  const message = await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
  expect(message).toMatch(/temporal workflow signal .* could not be set to true.*`holdfast install --write-paused`/);
  const { note, type } = await ns.untilEvent('PauseNotWritten');
  expect([type, note]).toEqual(['Warning', expect.stringContaining('`holdfast install --write-paused`')]);
  expect(getSpecPause(await ns.workload('lobby'))).toEqual([undefined, false]);
  await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 1 });
  await ns.until('the rollout is paused again', 'lobby', ({ status }) => status?.currentStepIndex === 3);
  const installed = await fixture.holdfast(['install', '--no-temporal', '--write-paused']);
  expect([installed.code, installed.stderr]).toEqual([0, '']);
  await resumePausesViaSpec(ns, 'gamedeployment', 1);
  await ns.untilPods({ 'game:2': 3 });
  const { steps: log } = await ns.rolloutResult('lobby');
  expect(log).toContainEqual(expect.objectContaining({ step: 3, by: 'spec.updateStrategy.paused' }));
});
