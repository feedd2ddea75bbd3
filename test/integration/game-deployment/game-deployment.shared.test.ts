/** User-visible GameDeployment behavior on real servers. All scenarios run concurrently against one controller. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IS_FULL, IS_UNSAMPLED, variants } from '../../support/tier.ts';
import { backgroundHooks } from './background-hooks.ts';
import { bcsCanary } from './bcs-canary.ts';
import { canaryCrashes } from './canary-crashes.ts';
import { canaryReplicas } from './canary-replicas.ts';
import { commands } from './commands.ts';
import { costs } from './costs.ts';
import { creation } from './creation.ts';
import { fairnessKeys } from './fairness-keys.ts';
import { GameFixture } from './fixture.ts';
import { hookArguments } from './hook-arguments.ts';
import { inPlaceCompletion } from './in-place-completion.ts';
import { inPlaceHooks } from './in-place-hooks.ts';
import { invalidInput } from './invalid-input.ts';
import { kubectlOutput } from './kubectl-output.ts';
import { lifecycle } from './lifecycle.ts';
import { manualUpdates } from './manual-updates.ts';
import { pauses } from './pauses.ts';
import { podReplacement } from './pod-replacement.ts';
import { preDeleteHooks } from './pre-delete-hooks.ts';
import { jobHooks, providers } from './providers.ts';
import { rejectedFirstTemplate } from './rejected-first-template.ts';
import { rollbacks } from './rollbacks.ts';
import { rollouts } from './rollouts.ts';
import { scaling } from './scaling.ts';
import { specWarnings } from './spec-warnings.ts';
import { updates } from './updates.ts';
import { writePaused } from './write-paused.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.join();
});
afterAll(() => fixture?.close());

/** The first scenario of each is a feature's main path. The slowest suites come first. */
const FEATURES = {
  bcsCanary,
  canaryReplicas,
  preDeleteHooks,
  inPlaceHooks,
  updates,
  scaling,
  backgroundHooks,
  canaryCrashes,
  rollbacks,
  jobHooks,
  hookArguments,
  fairnessKeys,
};
const DETAILS = {
  ...{ podReplacement, pauses, commands, rollouts, manualUpdates, creation, writePaused, providers, inPlaceCompletion },
  ...{ invalidInput, specWarnings, rejectedFirstTemplate, lifecycle, kubectlOutput, costs },
};
const SUITES = { ...FEATURES, ...(IS_FULL && DETAILS) };

describe.concurrent.each(Object.entries(SUITES))('%s', (_suite, scenarios) => {
  it.each(variants(Object.entries(scenarios)))('%s', (_name, run) => run(fixture));
});

it('the audit log shows no invariant violations in any scenario', async () => {
  const checked = await fixture.assertInvariants();
  expect(checked.disruptions).toBeGreaterThan(IS_UNSAMPLED ? 50 : 5);
  expect(checked.hookRuns).toBeGreaterThan(IS_UNSAMPLED ? 30 : 5);
});
