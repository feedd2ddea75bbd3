/** What a person sees of GameDeployments, on real servers: one controller, all stories side by side. */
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

let scene: GameScene;
beforeAll(async () => {
  scene = await GameScene.open();
});
afterAll(() => scene?.close());

/** What takes longest goes first. */
const THEMES = {
  ...{ hungWebhook, story, gates, inPlaceHooks, healing, updates, scaling, pauses, verbs, rollouts },
  ...{ byHand, creation, writePaused, rollbacks, providers, inPlaceCompletion },
  ...{ brokenInput, refusedFirst, notImplemented, lifetimes, whatPeopleSee, costs },
};

describe.concurrent.each(Object.entries(THEMES))('%s', (_theme, stories) => {
  it.each(Object.entries(stories))('%s', (_name, tell) => tell(scene));
});

it('no write of ours in any of these stories broke a promise', async () => {
  const { violations, checked } = await checkAuditLog(scene.stack.auditLogPath, { commands: scene.words });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(50);
  expect(checked.hookRuns).toBeGreaterThan(30);
});
