import { expect, test, vi } from 'vitest';
import { rolloutId } from '../../workflows/ids.ts';
import { warnOnWorkflowObject } from './workflow-events.ts';

const longName = (end: string) => end.padStart(253, 'a');

async function warn(name: string, existing: string[]) {
  const listNames = vi.fn(async () => existing);
  const get = async (_type: unknown, metadata: object) => ({ metadata });
  const record = vi.fn();
  const workflowId = rolloutId({ kind: 'Deployment', namespace: 'shop', name });
  const warning = { reason: 'SignalIgnored', message: 'nothing is paused' };
  await warnOnWorkflowObject(
    { client: { get, listNames }, recorder: { record } } as never,
    workflowId,
    'Signal',
    warning,
  );
  return { warned: record.mock.calls.map(([event]) => event.regarding.name), lists: listNames.mock.calls.length };
}

test('an ordinary name needs no list', async () => {
  expect(await warn('web', ['web'])).toEqual({ warned: ['web'], lists: 0 });
});

test('a shortened name leads to its own object, and to no other with the same beginning', async () => {
  const existing = [longName('1'), longName('2')];
  expect((await warn(longName('2'), existing)).warned).toEqual([longName('2')]);
  expect((await warn(longName('3'), existing)).warned).toEqual([]);
});
