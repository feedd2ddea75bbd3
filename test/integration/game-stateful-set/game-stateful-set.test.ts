/** What a person sees of GameStatefulSets, on real servers: one controller, all stories side by side. */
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

let scene: GameScene;
beforeAll(async () => {
  scene = await GameScene.open();
});
afterAll(() => scene?.close());

const THEMES = { acts, ordinals, updates, inPlaceHooks, namesakes, lifetimes, refusedFirst };

describe.concurrent.each(Object.entries(THEMES))('%s', (_theme, stories) => {
  it.each(Object.entries(stories))('%s', (_name, tell) => tell(scene));
});

it('no write of ours in any of these stories broke a promise', async () => {
  const { violations, checked } = await checkAuditLog(scene.stack.auditLogPath, { commands: scene.words });
  expect(violations.map(({ message }) => message)).toEqual([]);
  expect(checked.disruptions).toBeGreaterThan(15);
});
