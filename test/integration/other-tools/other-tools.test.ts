/** Compatibility of both workload kinds with kubectl, Helm, Flux and the HorizontalPodAutoscaler, on real servers. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkAuditLog } from '../../support/audit/checker.ts';
import { GameScene } from '../game-deployment/fixture.ts';
import { buildKstatus } from '../kstatus/kstatus.ts';
import { autoscaling } from './autoscaling.ts';
import { flapping } from './flapping.ts';
import { type Here, KINDS } from './kinds.ts';
import { readings, readingWithoutController } from './kstatus.ts';
import { people } from './kubectl.ts';
import { MetricsServer } from './metrics-server.ts';
import { recreated } from './recreated.ts';

vi.setConfig({ maxConcurrency: 10, testTimeout: 300_000 });

let context: Here;
beforeAll(async () => {
  await buildKstatus();
  const fixture = await GameScene.open();
  context = { scene: fixture, metrics: await MetricsServer.open(fixture.stack) };
}, 300_000);
afterAll(async () => {
  await context?.scene.close();
  context?.metrics.close();
});

const SCENARIOS = Object.entries({ ...autoscaling, ...flapping, ...people, ...readings, ...recreated });
const CASES = SCENARIOS.flatMap(([title, run]) => KINDS.map((kind) => ({ title, kind, run })));

describe.concurrent('both kinds', () => {
  it.each(CASES)('$kind.kind: $title', ({ kind, run }) => run(context, kind));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const { violations, checked } = await checkAuditLog(context.scene.stack.auditLogPath, {
    commands: context.scene.words,
  });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(15);
});

describe('without a controller', () => {
  beforeAll(() => context.scene.stopController());
  it.each(KINDS)('a new $kind is not reported as ready', (kind) => readingWithoutController(context, kind));
});
