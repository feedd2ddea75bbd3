/** Compatibility of both workload kinds with kubectl, Helm, Flux and the HorizontalPodAutoscaler, on real servers. */

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { GameFixture } from '../game-deployment/fixture.ts';
import { autoscaling } from './autoscaling.ts';
import { flapping } from './flapping.ts';
import { KINDS, type ScenarioContext } from './kinds.ts';
import { expectNotReadyWithoutController, kstatusScenarios } from './kstatus.ts';
import { kubectlScenarios } from './kubectl.ts';
import { MetricsServer } from './metrics-server.ts';
import { recreated } from './recreated.ts';

vi.setConfig({ maxConcurrency: 10 });

let context: ScenarioContext;
beforeAll(async () => {
  const fixture = await GameFixture.open();
  context = { fixture, metrics: await MetricsServer.open(fixture.stack) };
});
afterAll(async () => {
  await context?.fixture.close();
  context?.metrics.close();
});

const SCENARIOS = Object.entries({
  ...autoscaling,
  ...flapping,
  ...kubectlScenarios,
  ...kstatusScenarios,
  ...recreated,
});
const CASES = SCENARIOS.flatMap(([title, run]) => KINDS.map((kind) => ({ title, kind, run })));

describe.concurrent('both kinds', () => {
  it.each(CASES)('$kind.kind: $title', ({ kind, run }) => run(context, kind));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const checked = await context.fixture.assertInvariants();
  expect(checked.disruptions).toBeGreaterThan(15);
});

describe('without a controller', () => {
  beforeAll(() => context.fixture.stopController());
  it.each(KINDS)('a new $kind is not reported as ready', (kind) => expectNotReadyWithoutController(context, kind));
});
