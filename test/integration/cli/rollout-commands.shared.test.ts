import { beforeAll, describe, expect, test } from 'vitest';
import { type CommandInput, ROLLOUT_COMMANDS } from '../../../core/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import type { RolloutReport } from '../../../workflows/rollout/query.ts';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
import { createAccount } from '../commands/accounts.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';

const STEPS = { canary: { steps: [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }] } };

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,commands');

function gameStatefulSet(name: string, image: string, updateStrategy: object = {}): object {
  const { spec, ...rest } = gameDeployment(name, image, updateStrategy);
  return { ...rest, kind: 'GameStatefulSet', spec: { ...spec, serviceName: name, podManagementPolicy: 'Parallel' } };
}

/** Returns the result of the update, or `rejected: <message>`. */
async function sendUpdate(workflowId: string, command: string, input: CommandInput = {}): Promise<string> {
  try {
    return await cluster.temporal.workflow
      .getHandle(workflowId)
      .executeUpdate<string, [CommandInput]>(command, { args: [input] });
  } catch (error) {
    return `rejected: ${error instanceof Error && error.cause instanceof Error ? error.cause.message : error}`;
  }
}

describe.each(
  variants([
    { kind: 'gamedeployment', make: gameDeployment },
    { kind: 'gamestatefulset', make: gameStatefulSet },
  ]),
)('$kind', ({ kind, make }) => {
  const target = `${kind}/lobby`;
  const workload = `${kind}/${cluster.namespace}/lobby`;
  const rollout = `${workload}/rollout`;

  const waitForPause = (step: number) =>
    eventually(
      `the rollout is paused at step ${step}`,
      () =>
        cluster.kubectl(
          ...['get', target, '-o'],
          'jsonpath={.status.currentStepIndex}/{.status.pauseConditions[0].reason}',
        ),
      { until: (text) => text === `${step}/PausedByCanaryPauseStep` },
    );
  const waitForReady = () => cluster.kubectl('wait', target, '--for=condition=Ready', '--timeout=10m');

  beforeAll(async () => {
    await cluster.apply(make('lobby', 'game:1'));
    await waitForReady();
    await cluster.apply(make('lobby', 'game:1', STEPS));
    const { stdout } = await cluster.tryHoldfast('set', 'image', target, 'game=game:2');
    expect(stdout).toBe(`${target} image updated\n  game: game:1 → game:2\n`);
    await waitForPause(1);
  });

  test('registers each command as a signal and an update, with a description', async () => {
    const text = await cluster.exec('temporal', ['workflow', 'metadata', '-w', rollout, '-o', 'json']);
    const countDefinitions = (command: string) => text.match(new RegExp(`"name": ?"${command}"`, 'g'))?.length ?? 0;
    expect(ROLLOUT_COMMANDS.map((command) => [command, countDefinitions(command)])).toEqual(
      ROLLOUT_COMMANDS.map((command) => [command, 2]),
    );
    expect(text).toContain('Ends the current pause, but never passes a failure; {by?, reason?, revision?, step?}');
  });

  test('while paused, rejects pause, retry and commands for another step', async () => {
    expect(await sendUpdate(rollout, 'pause')).toMatch(/^rejected: Already paused\. Step 1 is paused since /);
    expect(await sendUpdate(rollout, 'retry')).toMatch(
      /^rejected: Nothing to retry: only a failed hook or .* Step 1 is paused/,
    );
    for (const command of ROLLOUT_COMMANDS) {
      expect(await sendUpdate(rollout, command, { step: 3 })).toBe('rejected: The rollout is at step 1, not at step 3');
    }
  });

  test('suggests the workload for a mistyped name', async () => {
    for (const via of ['kubernetes', 'temporal']) {
      const { code, stderr } = await cluster.tryHoldfast('abort', `${kind}/lobyb`, '--via', via);
      expect([code, stderr]).toEqual([1, expect.stringContaining(`\nDid you mean ${target}`)]);
    }
  });

  test('explains the rejection of a misdirected or unknown command', async () => {
    expect(await sendUpdate(workload, 'resume')).toContain(`send rollout commands to ${rollout}`);
    expect(await sendUpdate(workload, 'skip')).toContain('Nothing to skip: no lifecycle hook had failed');
    const supported = ROLLOUT_COMMANDS.join(', ');
    expect(await sendUpdate(rollout, 'stop')).toContain(`unknown update stop: this workflow takes ${supported}`);
  });

  test('accepts a command for a missing pod with a warning, because its hook may still be waiting', async () => {
    const { code, stdout, stderr } = await cluster.tryHoldfast('abort', target, '--pod', 'nobody');
    expect([code, stdout]).toEqual([0, expect.stringContaining('running hooks of pod nobody will be terminated')]);
    expect(stderr).toContain(`there is no pod nobody in namespace ${cluster.namespace}`);
  });

  test('an aborted rollout accepts only retry, which restarts it', async () => {
    expect(await sendUpdate(rollout, 'abort')).toMatch(/^Aborted: pods are returning to [^.]+$/);
    for (const command of ROLLOUT_COMMANDS.filter((each) => each !== 'retry')) {
      const rejection =
        'rejected: The rollout is aborted: change the template, or send retry if the template was not at fault';
      expect(await sendUpdate(rollout, command)).toBe(rejection);
    }
    expect(await sendUpdate(rollout, 'retry')).toMatch(/^Started again at step 0\. /);
    // The status may still show the pause from before the abort, so check the workflow first.
    const until = (text: string) => text.includes('Step 1 is paused');
    await eventually('the rollout is paused again', () => sendUpdate(rollout, 'retry'), { until });
    await waitForPause(1);
  });

  if (kind === 'gamedeployment')
    test('a user bound to edit sends commands under a verified name, without Temporal', async () => {
      const developer = await createAccount(new Installation(cluster.stack), 'developer', 'edit', cluster.namespace);
      expect(await developer.holdfast(`abort ${target}`)).toMatchObject({ code: 0, stderr: '' });
      const { log } = await cluster.temporal.workflow.getHandle(rollout).query<RolloutReport>('state');
      expect(log.at(-1)).toMatchObject({ by: developer.user, commandUid: expect.any(String) });
      const pages = await Promise.all(['get', 'history'].map((command) => developer.holdfast(`${command} ${target}`)));
      for (const { stdout } of pages)
        expect(stdout).toMatch(new RegExp(`VERIFIED USER.*^abort +${developer.user} `, 'ms'));
      await sendUpdate(rollout, 'retry');
      const until = (text: string) => text.includes('Step 1 is paused');
      await eventually('the rollout is paused again', () => sendUpdate(rollout, 'retry'), { until });
    });

  test('a user who may not create a Command is told why and the other ways, although Temporal is reachable', async () => {
    const viewer = await createAccount(new Installation(cluster.stack), `${kind}-viewer`, 'view', cluster.namespace);
    const { TEMPORAL_ADDRESS } = cluster.stack.env;
    const { stdout } = await viewer.holdfast(`get ${target}`);
    const [, revision] = /holdfast resume .*--revision (\S+)/s.exec(stdout) ?? expect.unreachable(stdout);
    const { code, stderr } = await viewer.holdfast(`resume ${target} --revision ${revision} --step 1`, {
      TEMPORAL_ADDRESS,
    });
    const annotate = `kubectl annotate ${target} -n ${cluster.namespace} --overwrite holdfast.dev/resume=${revision}/1`;
    expect([code, stderr]).toEqual([1, expect.stringContaining(`\n  ${annotate}\n`)]);
    expect(stderr).toMatch(/cannot create resource.*add --via temporal/s);
  });

  test('without a kubeconfig, only --via temporal sends a command', async () => {
    const pause = (...flags: string[]) =>
      new Installation(cluster.stack).holdfast(['pause', target, '-n', cluster.namespace, ...flags], {
        KUBECONFIG: '/dev/null',
      });
    expect(await pause()).toMatchObject({ code: 1, stderr: expect.stringMatching(/no kubeconfig.*--via temporal/s) });
    expect((await pause('--via=temporal')).stderr).toContain('Already paused');
  });

  test('skip and promote complete the rollout, and later commands are rejected', async () => {
    const skipped = await cluster.tryHoldfast('skip', target, '--step', '1');
    expect(skipped).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Skipped the pause of step 1\. /) });
    await waitForPause(3);
    expect(await sendUpdate(rollout, 'promote', { step: 3 })).toMatch(/^Promoted: all remaining steps are skipped\. /);
    await readResult(cluster.temporal.workflow.getHandle(rollout));
    const late = await cluster.tryHoldfast('pause', target);
    const expectedError = `holdfast: No rollout of ${target} is in progress in namespace ${cluster.namespace}: see \`holdfast get ${target} -n ${cluster.namespace}\`\n`;
    expect([late.code, late.stderr]).toEqual([1, expectedError]);
    const idle = await cluster.tryHoldfast('retry', target);
    expect([idle.code, idle.stderr]).toEqual([1, expect.stringContaining('no lifecycle hook had failed')]);
    await waitForReady();
  });

  if (IS_FULL)
    test('restart recreates the pods through the steps, and status follows each outcome', async () => {
      const uids = () => cluster.kubectl('get', 'pods', '-o', 'jsonpath={.items[*].metadata.uid}');
      const before = (await uids()).split(' ');
      const exitCodeAfter = async (command: string) => {
        expect(await cluster.tryHoldfast(command, target)).toMatchObject({ code: 0 });
        return (await cluster.tryHoldfast('status', target)).code;
      };
      const codes = [];
      for (const command of ['restart', 'abort', 'retry', 'promote']) codes.push(await exitCodeAfter(command));
      expect(codes).toEqual([3, 4, 3, 0]);
      expect((await uids()).split(' ').filter((uid) => !before.includes(uid))).toHaveLength(3);
    });
});
