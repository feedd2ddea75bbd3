/** User-visible GameDeployment behavior on real servers. All scenarios run concurrently against one controller. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkAuditLog } from '../../support/audit/checker.ts';
import { story } from './bcs-canary.ts';
import { verbs } from './commands.ts';
import { costs } from './costs.ts';
import { creation } from './creation.ts';
import { GameScene } from './fixture.ts';
import { hungWebhook } from './hung-webhook.ts';
import { inPlaceCompletion } from './in-place-completion.ts';
import { inPlaceHooks } from './in-place-hooks.ts';
import { brokenInput } from './invalid-input.ts';
import { whatPeopleSee } from './kubectl-output.ts';
import { lifetimes } from './lifecycle.ts';
import { byHand } from './manual-updates.ts';
import { notImplemented } from './not-implemented.ts';
import { pauses } from './pauses.ts';
import { healing } from './pod-replacement.ts';
import { gates } from './pre-delete-hooks.ts';
import { providers } from './providers.ts';
import { refusedFirst } from './rejected-first-template.ts';
import { rollbacks } from './rollbacks.ts';
import { rollouts } from './rollouts.ts';
import { scaling } from './scaling.ts';
import { updates } from './updates.ts';
import { writePaused } from './write-paused.ts';

vi.setConfig({ maxConcurrency: 10, testTimeout: 300_000 });

let fixture: GameScene;
beforeAll(async () => {
  fixture = await GameScene.open();
});
afterAll(() => fixture?.close());

/** The slowest suites come first. */
const SUITES = {
  ...{
    hungWebhook,
    bcsCanary: story,
    preDeleteHooks: gates,
    inPlaceHooks,
    podReplacement: healing,
    updates,
    scaling,
    pauses,
    commands: verbs,
    rollouts,
  },
  ...{ manualUpdates: byHand, creation, writePaused, rollbacks, providers, inPlaceCompletion },
  ...{
    invalidInput: brokenInput,
    rejectedFirstTemplate: refusedFirst,
    notImplemented,
    lifecycle: lifetimes,
    kubectlOutput: whatPeopleSee,
    costs,
  },
};

describe.concurrent.each(Object.entries(SUITES))('%s', (_suite, scenarios) => {
  it.each(Object.entries(scenarios))('%s', (_name, run) => run(fixture));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const { violations, checked } = await checkAuditLog(fixture.stack.auditLogPath, { commands: fixture.words });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(50);
  expect(checked.hookRuns).toBeGreaterThan(30);
});
