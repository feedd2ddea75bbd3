/** User-visible GameStatefulSet behavior on real servers. All scenarios run concurrently against one controller. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkAuditLog } from '../../support/audit/checker.ts';
import { GameScene } from '../game-deployment/fixture.ts';
import { inPlaceHooks } from './in-place-hooks.ts';
import { lifetimes } from './lifecycle.ts';
import { ordinals } from './ordinals.ts';
import { refusedFirst } from './rejected-first-template.ts';
import { acts } from './rollout-actions.ts';
import { namesakes } from './same-name.ts';
import { updates } from './updates.ts';

vi.setConfig({ maxConcurrency: 10, testTimeout: 300_000 });

let fixture: GameScene;
beforeAll(async () => {
  fixture = await GameScene.open();
});
afterAll(() => fixture?.close());

const SUITES = {
  rolloutActions: acts,
  ordinals,
  updates,
  inPlaceHooks,
  sameName: namesakes,
  lifecycle: lifetimes,
  rejectedFirstTemplate: refusedFirst,
};

describe.concurrent.each(Object.entries(SUITES))('%s', (_suite, scenarios) => {
  it.each(Object.entries(scenarios))('%s', (_name, run) => run(fixture));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const { violations, checked } = await checkAuditLog(fixture.stack.auditLogPath, { commands: fixture.words });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(15);
});
