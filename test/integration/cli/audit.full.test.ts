/** Runs the commands of docs/guides/auditing.md, and `holdfast audit` once the workloads and the controller are gone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import type { AuditEntry } from '../../../core/audit/entry.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { startCloudProxy } from '../install/cloud-proxy.ts';
import { gameDeployment } from '../workers/installation.ts';

const GUIDE = readFileSync(join(ROOT, 'docs/guides/auditing.md'), 'utf8');
const unusedBlocks = new Set([...GUIDE.matchAll(/^```sh\n(.*?)^```/gms)].map(([, block]) => block!));

const PAUSE = [{ partition: 2 }, { pause: {} }];
const STEPS = { arena: PAUSE, lobby: PAUSE, rooms: PAUSE, broken: [{ partition: 2, hook: { templateName: 'fails' } }] };
const FAILING_HOOK = {
  ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookTemplate', metadata: { name: 'fails' } },
  spec: {
    args: [
      { name: 'PodName', value: 'probe' },
      { name: 'PodNamespace', value: 'default' },
    ],
    metrics: [
      {
        name: 'state',
        provider: { kubernetes: { function: 'get', fields: [{ path: 'metadata.name', value: 'no' }] } },
      },
    ],
  },
};

describeWith([onPath('jq', 'the commands of the guide')], 'an audit', () => {
  const cluster = useOperator({}, 'gamedeployments,hookruns,events');
  const startedAt = new Date().toISOString();

  const temporal = (...args: string[]) => cluster.exec('temporal', args);
  const audit = async (...args: string[]) => JSON.parse(await cluster.holdfast('audit', ...args, '-o', 'json'));
  const entriesOf = async (...args: string[]): Promise<AuditEntry[]> => (await audit(...args)).entries;
  const waitForEntry = (target: string, type: string, text: string) =>
    eventually(`${target} has the entry ${text}`, () => entriesOf(target), {
      until: (entries) => entries.some((each) => each.type === type && each.message.includes(text)),
    });
  const runIdOf = async (id: string) => (await cluster.temporal.workflow.getHandle(id).describe()).runId;
  const waitForNewRun = (id: string, old: string) =>
    eventually(`${id} has a new run`, () => cluster.temporal.workflow.getHandle(id).describe(), {
      until: ({ runId, status, raw }) =>
        runId !== old && status.name === 'RUNNING' && raw.workflowExecutionInfo?.firstRunId === runId,
    });

  /** Runs the block of the guide that has `text`. Its night is the time of this test. */
  function runBlock(text: string): Promise<string> {
    const block = [...GUIDE.matchAll(/^```sh\n(.*?)^```/gms)].find(([, each]) => each!.includes(text))![1]!;
    unusedBlocks.delete(block);
    const script = block
      .replace(/2026-12-29T[\d:]+Z/, startedAt)
      .replace(/2026-12-30T[\d:]+Z/, new Date().toISOString());
    const holdfast = `holdfast() { '${process.execPath}' '${ROOT}/apps/cli/main.ts' "$@"; }`;
    return cluster.exec('bash', ['-euo', 'pipefail', '-c', `cd '${cluster.stack.dir}'; ${holdfast}\n${script}`]);
  }

  const waitForPaused = (...names: string[]) =>
    expect
      .poll(async () => (await runBlock('HoldfastPaused=true"')).match(/\w+(?=\/rollout)/g)?.toSorted())
      .toEqual(names);

  beforeAll(async () => {
    await cluster.apply(FAILING_HOOK);
    const probe = { containers: [{ name: 'game', image: 'game:1' }] };
    await cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'probe' }, spec: probe });
    for (const name of Object.keys(STEPS)) await cluster.apply(gameDeployment(name, 'game:1'));
    for (const [name, steps] of Object.entries(STEPS)) {
      await cluster.waitFor(`gamedeployment/${name}`, 'Ready');
      await cluster.apply(gameDeployment(name, 'game:2', { canary: { steps } }));
    }
  });

  test('the temporal CLI finds paused rollouts and resumes them, except the one whose hook has failed', async () => {
    await waitForPaused('arena', 'broken', 'lobby', 'rooms');
    await runBlock(`--input '"approved by QA"'`);
    await waitForPaused('broken', 'lobby', 'rooms');
    await runBlock('"by":"ana"');
    await eventually('the signal is rejected', () => cluster.kubectl('get', 'events'), {
      until: (text) => /SignalIgnored.*broken.*use retry or skip/.test(text),
    });
    await waitForPaused('broken');
    for (const name of ['arena', 'lobby', 'rooms']) await cluster.waitFor(`gamedeployment/${name}`, 'Ready');
  });

  test('the temporal CLI says what changed in a night', async () => {
    expect((await runBlock('StartTime <')).match(/\w+(?=\/rollout)/g)?.toSorted()).toEqual(
      Object.keys(STEPS).toSorted(),
    );
    expect(await runBlock('jq -r')).toMatch(/game:1.*game:2.*approved by QA/s);
  });

  test('lists Terminate, Reset and Cancel, which do what the guide says', async () => {
    const workload = 'gamedeployment/default/broken';
    const rollout = `${workload}/rollout`;
    const terminated = await runIdOf(rollout);
    await temporal('workflow', 'terminate', '-w', rollout, '--reason', 'stuck', '--identity', 'ana@laptop');
    await waitForNewRun(rollout, terminated);
    await waitForPaused('broken');
    const base = await runIdOf(rollout);
    await temporal('workflow', 'reset', '-w', rollout, '--type', 'LastWorkflowTask', '--reason', 'once more');
    await waitForNewRun(rollout, base);
    await temporal('workflow', 'cancel', '-w', rollout, '--identity', 'bo@laptop');
    await eventually('it is aborted', () => cluster.kubectl('get', 'gamedeployment/broken', '-o', 'json'), {
      until: (text) => text.includes('RolloutAborted'),
    });
    const canceled = await runIdOf(workload);
    await temporal('workflow', 'cancel', '-w', workload);
    await waitForNewRun(workload, canceled);

    const entries = await waitForEntry('gd/broken', 'End', 'run canceled');
    expect(entries).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ type: 'Terminate', message: 'run terminated by client `ana@laptop`: `stuck`' }),
        expect.objectContaining({ type: 'Reset', message: expect.stringContaining('once more') }),
        expect.objectContaining({ type: 'Cancel', client: 'bo@laptop', workflowId: rollout }),
        expect.objectContaining({ type: 'Start', kind: 'HookRun' }),
      ]),
    );
    const reset = entries.find(({ type }) => type === 'Reset')!;
    expect(entries.filter(({ runId, time }) => runId === reset.runId && time < reset.time)).toEqual([]);
  });

  test('lists a namespace that has been deleted', async () => {
    const inGames = (image: string) => ({
      ...gameDeployment('arena', image),
      metadata: { name: 'duel', namespace: 'games' },
    });
    await cluster.kubectl('create', 'namespace', 'games');
    for (const image of ['game:1', 'game:2']) {
      await cluster.apply(inGames(image));
      await cluster.holdfast('status', 'gd/duel', '-n', 'games');
    }
    await cluster.kubectl('delete', 'namespace', 'games');
    const entries = await entriesOf('-n', 'games');
    expect(entries[0]).toMatchObject({ type: 'Start', namespace: 'games', kind: 'GameDeployment', name: 'duel' });
    expect(await entriesOf('gd/duel', '-A')).toEqual(entries);
    expect(await entriesOf('-n', 'game')).toEqual([]);
  });

  test('tells the story of a deleted workload while no controller runs', async () => {
    await cluster.apply(gameDeployment('arena', 'game:3', { canary: { steps: PAUSE } }));
    await eventually('resume is accepted', () => cluster.holdfast('resume', 'gd/arena', '--reason', 'looks good'));
    await waitForEntry('gd/arena', 'Note', 'looks good');
    await cluster.waitFor('gamedeployment/arena', 'Ready');
    await cluster.kubectl('delete', 'gamedeployments', '--all');
    await cluster.controller.stop();

    const table = await runBlock('holdfast audit gamedeployment/arena');
    expect(table).toMatch(
      /game:1.*game:2.*signal resume from client `temporal-cli:.*\(not verified\): `approved by QA`/s,
    );
    expect(table).toMatch(/game:2.*game:3.*resume by `\S+` \(verified\): `looks good`/s);
    expect(table).not.toMatch(/update resume|in the name of|lobby/);
    expect(table.match(/ended as Completed/g)).toHaveLength(2);
    expect(await entriesOf('gd/arena', '-A')).toEqual(await entriesOf('gd', 'arena'));
    expect(await entriesOf('gd/arena', '-n', 'other')).toEqual([]);
    expect(await entriesOf('gd')).toEqual(await entriesOf());
  });

  test('pages and ranges neither skip nor repeat an entry', async () => {
    await runBlock('> audit.json');
    const all: AuditEntry[] = JSON.parse(readFileSync(join(cluster.stack.dir, 'audit.json'), 'utf8')).entries;
    expect(all.length).toBeGreaterThan(30);
    expect(parse(await cluster.holdfast('audit', '-A', '-o', 'yaml')).entries).toEqual(all);
    const paged: AuditEntry[] = [];
    for (let command = 'holdfast audit -A --since 1h --until 0s --limit 7 -o json'; command;) {
      const { entries, next } = JSON.parse(await cluster.holdfast(...command.split(' ').slice(1)));
      paged.push(...entries);
      command = next?.command;
    }
    expect(paged).toEqual(all);
    const { time } = all[15]!;
    expect([...(await entriesOf('-A', '--until', time)), ...(await entriesOf('-A', '--since', time))]).toEqual(all);
    const { stderr } = await cluster.tryHoldfast('audit', '--limit', '2');
    expect(stderr).toContain(`holdfast audit -n default --limit 2 --after ${all[1]!.position}\n`);
    expect(stderr).toContain('Temporal keeps closed runs for at most 30 days');
  });

  test('says where retention ends, and works without that permission and without a kubeconfig', async () => {
    await runBlock('--retention');
    expect((await audit()).retention.seconds).toBe(90 * 86_400);
    const proxy = await startCloudProxy(cluster.stack.env.TEMPORAL_ADDRESS!);
    onTestFinished(() => proxy.close());
    proxy.deniedPaths.add('/temporal.api.workflowservice.v1.WorkflowService/DescribeNamespace');
    const { holdfast } = commandsFor({
      ...cluster.stack.env,
      KUBECONFIG: '/dev/null',
      TEMPORAL_ADDRESS: proxy.address,
      TEMPORAL_API_KEY: proxy.apiKey,
      TEMPORAL_TLS_SERVER_NAME: 'localhost',
      TEMPORAL_TLS_SERVER_CA_CERT_DATA: proxy.ca,
      TEMPORAL_TLS_CLIENT_CERT_DATA: proxy.client.cert,
      TEMPORAL_TLS_CLIENT_KEY_DATA: proxy.client.key,
    });
    expect(JSON.parse(await holdfast('audit', '-o', 'json'))).toMatchObject({
      retention: null,
      entries: await entriesOf(),
    });
  });

  test('refuses the Temporal of another cluster, and bad arguments', async () => {
    await cluster.temporal.workflow.start('doorbell', {
      ...{ workflowId: 'holdfast/doorbell', taskQueue: 'none', memo: { clusterUid: 'other' } },
      workflowIdConflictPolicy: 'TERMINATE_EXISTING',
    });
    expect(await cluster.tryHoldfast('audit')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('another cluster'),
    });
    for (const args of [['disks'], ["gd/a'b"], ['--limit', '-1'], ['--since', 'tuesday']])
      expect(await cluster.tryHoldfast('audit', ...args)).toMatchObject({ code: 2, stdout: '' });
  });

  test('every command of the guide has run', () => {
    expect([...unusedBlocks]).toEqual([]);
  });
});
