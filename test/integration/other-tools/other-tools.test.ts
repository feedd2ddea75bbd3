/** Compatibility of both workload kinds with kubectl, Helm, Flux and the HorizontalPodAutoscaler, on real servers. */

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkAuditLog } from '../../support/audit/checker.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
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
/** The kinds take turns. The full tier runs each scenario with both. */
const CASES = SCENARIOS.flatMap(([title, run], index) =>
  variants(index % 2 === 0 ? KINDS : KINDS.toReversed()).map((kind) => ({ title, kind, run })),
);

describe.concurrent('both kinds', () => {
  it.each(CASES)('$kind.kind: $title', ({ kind, run }) => run(context, kind));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const { violations, checked } = await checkAuditLog(context.fixture.stack.auditLogPath, {
    commands: context.fixture.sentCommands,
  });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(IS_FULL ? 15 : 7);
});

describe('without a controller', () => {
  beforeAll(() => context.fixture.stopController());
  it.each(KINDS)('a new $kind is not reported as ready', (kind) => expectNotReadyWithoutController(context, kind));
});
