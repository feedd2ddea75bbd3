/** User-visible GameDeployment behavior on real servers. All scenarios run concurrently against one controller. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkAuditLog } from '../../support/audit/checker.ts';
import { IS_FULL } from '../../support/tier.ts';
import { backgroundHooks } from './background-hooks.ts';
import { bcsCanary } from './bcs-canary.ts';
import { bulkEdit } from './bulk-edit.ts';
import { commands } from './commands.ts';
import { costs } from './costs.ts';
import { creation } from './creation.ts';
import { GameFixture } from './fixture.ts';
import { hungWebhook } from './hung-webhook.ts';
import { inPlaceCompletion } from './in-place-completion.ts';
import { inPlaceHooks } from './in-place-hooks.ts';
import { invalidInput } from './invalid-input.ts';
import { kubectlOutput } from './kubectl-output.ts';
import { lifecycle } from './lifecycle.ts';
import { manualUpdates } from './manual-updates.ts';
import { pauses } from './pauses.ts';
import { podReplacement } from './pod-replacement.ts';
import { preDeleteHooks } from './pre-delete-hooks.ts';
import { providers } from './providers.ts';
import { rejectedFirstTemplate } from './rejected-first-template.ts';
import { rollbacks } from './rollbacks.ts';
import { rollouts } from './rollouts.ts';
import { scaling } from './scaling.ts';
import { specWarnings } from './spec-warnings.ts';
import { updates } from './updates.ts';
import { writePaused } from './write-paused.ts';

vi.setConfig({ maxConcurrency: 10 });

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open(['prometheus']);
});
afterAll(() => fixture?.close());

/** The slowest suites come first. */
const SUITES = {
  ...{
    bcsCanary,
    preDeleteHooks,
    inPlaceHooks,
    podReplacement,
    updates,
    scaling,
    pauses,
    commands,
    rollouts,
    backgroundHooks,
  },
  ...{ manualUpdates, creation, writePaused, rollbacks, providers, inPlaceCompletion },
  ...{
    invalidInput,
    specWarnings,
    rejectedFirstTemplate,
    lifecycle,
    kubectlOutput,
    costs,
  },
};

// Runs alone, because its healthy namespace must finish a rollout before the hung writes time out after 10 s.
if (IS_FULL) it.each(Object.entries(hungWebhook))('%s', (_name, run) => run(fixture));

describe.concurrent.each(Object.entries(SUITES))('%s', (_suite, scenarios) => {
  it.each(Object.entries(scenarios))('%s', (_name, run) => run(fixture));
});

// Runs alone, because it would delay the other scenarios.
it.each(Object.entries(bulkEdit))('%s', (_name, run) => run(fixture));

it('the audit log shows no invariant violations in any scenario', async () => {
  const { violations, checked } = await checkAuditLog(fixture.stack.auditLogPath, { commands: fixture.sentCommands });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(50);
  expect(checked.hookRuns).toBeGreaterThan(30);
});
