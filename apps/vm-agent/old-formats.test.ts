import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { PowerStatus } from '../../core/compute-node/protocol.ts';
import { FreezeWatch } from './guest-agent/freeze-watch.ts';
import { findUnsafeMemory, hasUnwatchedStart, withFreezeRecord } from './old-formats.ts';
import { Launcher } from './qemu/launcher.ts';

function directoryWith(files: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'old-formats-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  return directory;
}

test.each([
  ['exit code 139', ['boot-1.exit', 'console.log', 'has-vhost-net']],
  ['tap: open vhost char device failed: Operation not permitted\nexit code 1', ['boot-1.exit', 'console.log']],
])('after a qemu of the launcher of 0.5.0 has ended with %j, the files %j remain', (output, remaining) => {
  const run = directoryWith({
    'boot-1.exit': output,
    'console.log': '',
    'has-vhost-net': '',
    core: '',
    'qemu.7.core': '',
  });
  new Launcher(run).cleanUpAfter(1);
  expect(readdirSync(run).sort()).toEqual(remaining);
});

test('of the guests of 0.2, only an emulated one must reboot before it moves live', () => {
  expect(findUnsafeMemory('tcg,tb-size=32', '512')?.reason).toBe('RestartRequired');
  expect(findUnsafeMemory('kvm', '512')).toBeUndefined();
});

test('the start of a guest of 0.7.0 was not watched', () => {
  const boot = { id: 1, sequence: 1, startedAtMs: 0 };
  expect([hasUnwatchedStart(boot), hasUnwatchedStart({ ...boot, isMediumKnown: false })]).toEqual([true, false]);
});

test('a guest that an agent of 0.7.0 has left frozen stays stuck, and is not frozen again', () => {
  const running = {
    state: 'running',
    since: '2026-03-01T04:00:00.123Z',
    sequence: 1,
    bootCount: 2,
    crashCount: 0,
  } as PowerStatus;
  expect(withFreezeRecord(running)).toBe(running);
  const record = withFreezeRecord({ ...running, reason: 'GuestFrozen' })?.lastFreeze;
  expect(record).toEqual({ startedAt: '2026-03-01T04:00:00Z', bootCount: 2, state: 'stuck' });
  const watch = new FreezeWatch(
    { read: () => ({ record, bootCount: 2 }), write() {}, flush: async () => true },
    async () => 0,
  );
  expect([watch.isStuck, watch.forbid()?.freezeReason]).toEqual([true, 'Suspended']);
});
