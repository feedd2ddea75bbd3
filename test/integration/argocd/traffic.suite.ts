/** The Argo CD section of docs/guides/traffic.md. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  aRoute,
  atFirstStep,
  atRest,
  aWeightedWeb,
  playGateway,
  readTraffic,
  untilTraffic,
  withRouting,
} from '../plan/traffic.ts';
import { type ArgoCdFixture, createApplication, untilMatch } from './application.ts';
import { readDoc } from './fixture.ts';

export function testTraffic(argo: ArgoCdFixture) {
  let stopGateway: () => Promise<void>;
  beforeAll(() => {
    stopGateway = playGateway(argo.stack);
  });
  afterAll(() => stopGateway());

  describe('applied client-side', () => testRollouts(argo, 'weights', []));
  describe('applied server-side', () => testRollouts(argo, 'weights-ssa', ['ServerSideApply=true']));
}

function testRollouts(argo: ArgoCdFixture, prefix: string, syncOptions: string[]) {
  /** Returns at the pause of the first step. */
  async function startCanary(name: string) {
    const [, snippet = ''] = /```yaml\n(spec:\n {2}ignoreDifferences:.*?)```/s.exec(readDoc('guides/traffic.md')) ?? [];
    const app = await createApplication(argo, name, { spec: parse(snippet).spec, syncPolicy: { syncOptions } });
    await app.isHealthyAt(await app.commit(withRouting(aWeightedWeb('1'))));
    await untilTraffic(argo.stack, name, atRest('1'));
    const revision = await app.commit(withRouting(aWeightedWeb('2')));
    await app.hasHealth('Deployment/web', 'Suspended');
    return { app, revision };
  }

  test('self-heal keeps the weights and selectors, a sync applies an edit of the route, and the rollout completes', async () => {
    const { app, revision } = await startCanary(prefix);
    const { generation } = (await app.get('httproute/web')).metadata;
    await app.refresh();
    await app.hasStatus({ sync: { status: 'Synced', revision } });
    expect(await readTraffic(argo.stack, app.name)).toEqual(atFirstStep('1', '2'));
    expect((await app.get('httproute/web')).metadata.generation).toBe(generation);
    expect((await app.read()).status.operationState.operation.sync.autoHealAttemptsCount).toBeUndefined();

    const edited = await app.commit(withRouting(aWeightedWeb('2'), aRoute({ weight: 0 }, '/shop')));
    const rules = [{ matches: [{ path: { value: '/shop' } }] }];
    await untilMatch('the route', () => app.get('httproute/web'), { spec: { rules } });
    await untilTraffic(argo.stack, app.name, atFirstStep('1', '2'));

    await app.holdfast('resume', 'deployment/web');
    await app.isHealthyAt(edited);
    await untilTraffic(argo.stack, app.name, atRest('2'));
  });

  test('a revert returns all traffic to the stable revision', async () => {
    const { app } = await startCanary(`${prefix}-revert`);
    expect(await readTraffic(argo.stack, app.name)).toEqual(atFirstStep('1', '2'));
    await app.isHealthyAt(await app.revert());
    await untilTraffic(argo.stack, app.name, atRest('1'));
  });
}
