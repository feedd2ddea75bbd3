/** `spec.config` under Argo CD, with self-heal, pruning and the watcher. */
import { expect, test } from 'vitest';
import { expectConfigRollouts, untilModes, usingRules } from '../config-maps/delivery-tool.ts';
import { type ArgoCdFixture, createApplication } from './application.ts';
import { aConfigMap, aLobby, aPostSyncHook, PAUSED_CANARY } from './manifests.ts';

export function testConfig(argo: ArgoCdFixture) {
  test('a sync waits for the rollout of a ConfigMap, and prunes no copy', async () => {
    const app = await createApplication(argo, 'config');
    let revision = '';
    await expectConfigRollouts(app, {
      async deliver(objects) {
        revision = await app.commit([...objects, aPostSyncHook('any')]);
      },
      reports(state) {
        if (state === 'succeeded') return app.isHealthyAt(revision);
        return state === 'waiting'
          ? app.hasSync(revision, 'Running')
          : app.hasStatus({ health: { status: 'Degraded' } });
      },
      async expectNoDrift() {
        await app.refresh();
        expect((await app.read()).status.sync.status).toBe('Synced');
      },
    });
  });

  test('the revert of only a ConfigMap ends a sync that waits for its canary', async () => {
    const app = await createApplication(argo, 'config-revert');
    const lobby = (version: string) => aLobby(version, PAUSED_CANARY, usingRules('lobby', version));
    const commit = (version: string, mode: string) =>
      app.commit([aConfigMap('rules', { mode }), lobby(version), aPostSyncHook(version)]);
    await app.isHealthyAt(await commit('1', 'duel'));
    const bad = await commit('2', 'bad');
    await untilModes(app, 'lobby=bad lobby=duel');
    await app.hasSync(bad, 'Running');
    await commit('2', 'duel');
    await untilModes(app, 'lobby=duel lobby=duel');
  });
}
