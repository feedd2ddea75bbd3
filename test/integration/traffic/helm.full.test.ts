/** Helm 4 applies the Deployment before the route, so a revert's apply of the route meets Holdfast's write of weight 0. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { App, AT_REST, PAUSED, useTraffic } from './fixture.ts';

const CHART = join(import.meta.dirname, 'chart');
const REVERTS = 30;

/** Load widens the gaps between requests. The loop also ends if the test's process is killed. */
function keepProcessorBusy(): void {
  const loop = `for (;;) process.kill(${process.pid}, 0);`;
  const child = spawn(process.execPath, ['--eval', loop], { stdio: 'ignore' });
  onTestFinished(() => void child.kill());
}

describe('Helm 4 without --force-conflicts', () => {
  const cluster = useTraffic('opt-in');

  test(`reverts ${REVERTS} canaries in a row on a busy machine`, async () => {
    const app = await App.create(cluster, 'helm');
    const helm = (verb: string, ...flags: string[]) => cluster.helm([verb, 'web', CHART, '--namespace=helm', ...flags]);
    await helm('install');
    await app.isInstalled(2);
    const pods = await app.podsOf('web:1');
    keepProcessorBusy();
    for (let revert = 1; revert <= REVERTS; revert += 1) {
      await helm('upgrade', '--set=image=web:2');
      await app.shows({ weights: '50/50', ...PAUSED });
      const upgrade = helm('upgrade', '--set=image=web:1', '--rollback-on-failure', '--timeout=10m').catch(String);
      expect(await upgrade, `revert ${revert}`).toContain('STATUS: deployed');
      await app.shows({ ...AT_REST, pods: 'web:1=2', weights: '100/0' });
    }
    expect(await app.podsOf('web:1')).toEqual(pods);
    expect(await app.listOwnEntries()).toEqual([]);
  });
});
