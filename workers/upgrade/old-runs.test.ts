import { expect, test } from 'vitest';
import { FORMAT_MEMO } from '../../workflows/old-formats.ts';
import type { RebuildPorts } from '../rebuild/replace-run.ts';
import { createOldRunScan } from './old-runs.ts';

interface OpenRun {
  type: string;
  workflowId: string;
  memo?: object;
}

function createScan(runs: OpenRun[], fail = () => {}) {
  const calls: string[] = [];
  const workflow = {
    async *list() {
      yield* runs.map((run) => ({ ...run, runId: 'run' }));
    },
    getHandle: (id: string) => ({
      terminate: async () => {
        fail();
        calls.push(`terminate ${id}`);
      },
    }),
  };
  const client = { get: async () => undefined };
  const ports = { temporal: { workflow }, client, log: { warn: () => {} } } as unknown as RebuildPorts;
  return { scan: createOldRunScan(ports), calls };
}

const VM = { type: 'computeNode', workflowId: 'computenode/a/db' };

test.each<[string, OpenRun, string[]]>([
  ['without a format', VM, ['terminate']],
  ['with another memo', { ...VM, memo: { uid: 'a' } }, ['terminate']],
  ['with the format', { ...VM, memo: FORMAT_MEMO }, []],
])('a run %s', async (_, run, want) => {
  const { scan, calls } = createScan([run]);
  expect(await scan.find()).toEqual(want.includes('terminate') ? [VM.workflowId] : []);
  expect(calls).toEqual(want.map((call) => `${call} ${VM.workflowId}`));
});

test("replaces a rollout before its object's workflow", async () => {
  const [web, rollout] = ['deployment/a/web', 'deployment/a/web/rollout'];
  const { scan, calls } = createScan([
    { type: 'deployment', workflowId: web },
    { type: 'rollout', workflowId: rollout },
  ]);
  expect(await scan.find()).toEqual([web, web]);
  expect(calls).toEqual([`terminate ${rollout}`, `terminate ${web}`]);
});

test('is repeated after a failure, and not after a success', async () => {
  const failures = [new Error('unavailable')];
  const { scan } = createScan([VM], () => {
    if (failures.length > 0) throw failures.pop();
  });
  await expect(scan.find()).rejects.toThrow('unavailable');
  expect([await scan.find(), await scan.find()]).toEqual([[VM.workflowId], []]);
});
