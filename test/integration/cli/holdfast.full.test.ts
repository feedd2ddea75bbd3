/** Runs `holdfast install`, `get` and `resume` against real servers, including their error cases. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { getHealth, listEnabledActions } from '../argocd/argocd.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';

const CANARY = { canary: { steps: [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }] } };

let installation: Installation;

beforeAll(async () => {
  installation = await Installation.open();
});
afterAll(async () => {
  await installation.close();
});

const status = (path: string) =>
  installation.kubectl(['get', 'gamedeployment/lobby', '-o', `jsonpath={.status.${path}}`]);
const waitForPause = (step: number) =>
  eventually(
    `the rollout is paused at step ${step}`,
    () => status('currentStepIndex}/{.status.pauseConditions[0].reason'),
    {
      until: (text) => text === `${step}/PausedByCanaryPauseStep`,
    },
  );

describe('install', () => {
  test('--hook-kinds grants RBAC permissions for a kind and rejects a malformed one', async () => {
    const { stdout, code } = await installation.holdfast([
      'install',
      '--dry-run',
      '--hook-kinds',
      'deployments.v1.apps=Deployment',
    ]);
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(/name: holdfast-hook-kinds\nrules:\n *- apiGroups:\n *- apps\n/),
    ]);
    const rejected = await installation.holdfast(['install', '--dry-run', '--hook-kinds', 'Deployment']);
    expect([rejected.code, rejected.stderr]).toEqual([
      2,
      expect.stringContaining('Deployment is not an accepted kind'),
    ]);
  });

  test('--dry-run prints the manifests and changes nothing', async () => {
    const { stdout, code } = await installation.holdfast(['install', '--dry-run']);
    expect(code).toBe(0);
    expect(stdout.match(/^kind: CustomResourceDefinition$/gm)).toHaveLength(15);
    expect(stdout).toMatch(/^kind: ClusterRoleBinding$/m);
    expect(stdout.match(/^kind: ValidatingAdmissionPolicy$/gm)).toHaveLength(16);
    expect(await installation.kubectl(['get', 'crd', '-o', 'name'])).not.toContain('tkex');
  });

  test('reports what it applied and is idempotent', async () => {
    const first = await installation.holdfast(['install']);
    expect([first.code, first.stderr]).toEqual([0, '']);
    expect(first.stdout).toContain('CustomResourceDefinition gamedeployments.tkex.tencent.com applied');
    expect(first.stdout).toContain('registered: HoldfastWorkload, HoldfastPhase, HoldfastStep, HoldfastPaused');
    const version = () =>
      installation.kubectl(['get', 'clusterrole/holdfast', '-o', 'jsonpath={.metadata.resourceVersion}']);
    const before = await version();
    const second = await installation.holdfast(['install']);
    expect(second.stdout).toMatch(/search attributes .* are registered already\n$/);
    expect(await version()).toBe(before);
  });

  test('installs delete protection only with --delete-protection', async () => {
    const policies = () =>
      installation.kubectl(['get', 'validatingadmissionpolicies,validatingadmissionpolicybindings', '-o', 'name']);
    await installation.holdfast(['install', '--no-temporal']);
    expect(await policies()).not.toContain('holdfast-delete-protection');
    const { code, stderr } = await installation.holdfast(['install', '--no-temporal', '--delete-protection']);
    expect([code, stderr]).toEqual([0, '']);
    expect((await policies()).match(/holdfast-delete-protection/g)).toHaveLength(6);
    const typeCheckOutput =
      'jsonpath={range .items[*]}{.status.observedGeneration}{.status.typeChecking.expressionWarnings} {end}';
    await eventually(
      'the policies pass type checking',
      () => installation.kubectl(['get', 'validatingadmissionpolicies', '-o', typeCheckOutput]),
      {
        until: (text) => /^(1 ){4,}$/.test(text),
      },
    );
    await installation.kubectl(['delete', '-f', 'deploy/delete-protection.yaml']);
  });
});

describe('a paused rollout', () => {
  let controller: ControllerProcess;

  beforeAll(async () => {
    await installation.holdfast(['install']);
    controller = await installation.controller();
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('lobby', 'game:1'));
    await installation.kubectl(['wait', 'gamedeployment/lobby', '--for=condition=Ready', '--timeout=10m']);
    await installation.kubectl(['apply', '-f', '-'], gameDeployment('lobby', 'game:2', CANARY));
    await waitForPause(1);
  });
  afterAll(async () => {
    await controller.kill();
  });

  test('get shows the steps, the pods, the pause and the resume command', async () => {
    const { stdout, code } = await installation.holdfast(['get', 'gd/lobby']);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^GameDeployment default\/lobby: 3 of 3 ready, 1 updated; generation 2\n/);
    expect(stdout).toMatch(/^Rollout 1: lobby-\w+ → lobby-\w+, Paused for \d+s$/m);
    expect(stdout).toMatch(/^▶ +1 +pause +paused/m);
    expect(stdout).toMatch(/^ {2}holdfast resume gamedeployment\/lobby -n default --revision \S+[\s\\]+--step 1$/m);
    expect(stdout).toContain('[██████░░░░░░░░░░░░░░] 1/3 updated and ready');
    expect(stdout.match(/resume[ =:]/g)).toEqual(['resume:', 'resume ']);
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
  });

  test('doctor finds no problem, and lists the rollout before an uninstall', async () => {
    const [checked, open] = await Promise.all([
      installation.holdfast(['doctor']),
      installation.holdfast(['doctor', '--before-uninstall']),
    ]);
    expect(checked).toMatchObject({ code: 0, stdout: expect.stringContaining('Problems: 0. Skipped checks: 1.') });
    expect(checked.stdout).toMatch(/^skipped +temporal-auth +No controller is deployed/m);
    expect(open.code).toBe(1);
    expect(open.stdout).toMatch(/^problem +rollouts +gamedeployment\/lobby -n default has an open rollout\n +Fix: /);
  });

  test('Argo CD shows it as Suspended, and offers to resume it', async () => {
    const lobby = JSON.parse(await installation.kubectl(['get', 'gd/lobby', '-o', 'json']));
    expect(await getHealth(lobby)).toEqual([
      { status: 'Suspended', message: expect.stringContaining('waits for a user') },
    ]);
    expect(await listEnabledActions(lobby)).toContain('holdfast-resume');
  });

  test('kubectl takes the short name, and shows the phase and the step', async () => {
    expect(await installation.kubectl(['get', 'gd'])).toMatch(/^lobby +3 +1 +1 +3 +3 +RolloutPaused +1 /m);
  });

  test('a misspelt signal to either workflow gets a Warning that lists the valid names', async () => {
    for (const id of ['gamedeployment/default/lobby/rollout', 'gamedeployment/default/lobby'])
      await installation.temporal(['workflow', 'signal', '-w', id, '--name', 'Resume']);
    const text = await eventually('both events exist', () => installation.kubectl(['describe', 'gd/lobby']), {
      until: (seen) => seen.match(/Warning +SignalIgnored/g)?.length === 2,
    });
    expect(text).toContain('unknown signal Resume: this workflow takes pause, resume, skip, retry, abort, promote.');
    expect(text).toContain('send rollout commands to gamedeployment/default/lobby/rollout');
  });

  test('get -o json prints the rollout and its revisions', async () => {
    const { stdout } = await installation.holdfast(['get', 'gamedeployment', 'lobby', '-n', 'default', '-o', 'json']);
    const { rollout, revisions } = JSON.parse(stdout);
    expect(rollout.from).toBe('run');
    expect(rollout.report.view).toMatchObject({ phase: 'Paused', stepIndex: 1, stepCount: 4 });
    expect(revisions.map(({ pods }: { pods: number }) => pods).sort()).toEqual([1, 2]);
  });

  test('get lists the workload with its rollout state', async () => {
    const { stdout } = await installation.holdfast(['get', 'gamedeployments', '-A']);
    expect(stdout).toMatch(/^default +lobby +3 +1 +3 +3 +Paused at step 1 /m);
    expect((await installation.holdfast(['get', 'hookruns'])).stdout).toBe('None found in namespace default.\n');
  });

  type Rejection = [name: string, args: string[], code: number, stderr: RegExp];
  const rejections: Rejection[] = [
    ['a wrong step', ['resume', 'gd/lobby', '--step', '0'], 1, /^holdfast: The rollout is at step 1, not at step 0\n$/],
    ['nothing to retry', ['retry', 'gd/lobby'], 1, /^holdfast: Nothing to retry: /],
    [
      'no such object',
      ['get', 'gd/nobody'],
      1,
      /^holdfast: There is no gamedeployment\/nobody in namespace default\n$/,
    ],
    ['no rollout', ['resume', 'gd/nobody'], 1, /^holdfast: No rollout of gamedeployment\/nobody is in progress/],
  ];
  const usageErrors: Rejection[] = [
    ['no such kind', ['get', 'pods'], 2, /^holdfast: Unknown kind "pods": must be one of/],
    ['a non-numeric step', ['resume', 'gd/lobby', '--step', 'x'], 2, /^holdfast: --step is "x": must be a whole/],
    ['a diff of nothing', ['history', 'gd/lobby', '--diff'], 2, /^holdfast: --diff needs --revision/],
    ['a malformed timeout', ['status', 'gd/lobby', '--timeout', 'soon'], 2, /^holdfast: --timeout is "soon": must/],
    ['no such format', ['get', 'gd/lobby', '-o', 'xml'], 2, /^holdfast: -o xml: must be table, json, yaml\n$/],
  ];
  test.each([...rejections, ...usageErrors])('rejects: %s', async (_, args, code, want) => {
    const result = await installation.holdfast(args);
    expect(result.stderr).toMatch(want);
    expect(result.code).toBe(code);
  });

  test('get says what a Release waits for', async () => {
    const spec = { version: '1', stages: [{ name: 'all' }] };
    const release = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'Release', metadata: { name: 'shards' }, spec };
    await installation.kubectl(['apply', '-f', '-'], release);
    await installation.kubectl(['wait', 'release/shards', '--for=condition=Blocked', '--timeout=10m']);
    const { stdout } = await installation.holdfast(['get', 'release/shards']);
    expect(stdout).toMatch(/^Release default\/shards: version 1, Blocked.*\nEmptyStage: .*\n▶ +0 +all /s);
    await installation.kubectl(['delete', 'release/shards']);
  });

  test('get -w writes to a pipe only when the output changes', async () => {
    const watch = installation.watch(['get', 'gd/lobby', '-w']);
    const list = installation.watch(['get', 'gd', '-w', '-o', 'json']);
    // Wait before scaling, so that the first page of both watches has the old replica count.
    await eventually(
      'both watches print a page',
      () => watch.pages('GameDeployment ').length > 0 && list.pages('[').length > 0,
    );
    await installation.kubectl(['scale', 'gamedeployment/lobby', '--replicas=4']);
    const pages = await eventually('the watch shows the fourth pod', () => watch.pages('GameDeployment '), {
      until: (all) => /: 4 of 4 ready, 1 updated/.test(all.at(-1) ?? ''),
    });
    expect(pages[0]).toMatch(/: 3 of 3 ready, 1 updated.*\n\nRollout 1: .*Paused for/);
    expect(pages.at(-1)).toMatch(/▶ +1 +pause +paused/);
    const replicas = () => list.pages('[').map((page) => JSON.parse(page)[0].spec.replicas);
    await eventually('the list shows four replicas', replicas, { until: (all) => all.at(-1) === 4 });
    expect(replicas()[0]).toBe(3);
    expect(list.pages('[').filter((page, index, all) => page === all[index - 1])).toEqual([]);
    await installation.kubectl(['scale', 'gamedeployment/lobby', '--replicas=3']);
    for (const each of [watch, list]) expect(await each.end()).toBe('');
  });

  test('get -w exits if the first read fails, but reports and retries later failures', async () => {
    const first = await installation.holdfast(['get', 'gd/brief', '-w']);
    expect([first.code, first.stderr]).toEqual([1, expect.stringMatching(/^holdfast: There is no gamedeployment/)]);
    const brief = gameDeployment('brief', 'game:1');
    await installation.kubectl(['apply', '-f', '-'], brief);
    const watch = installation.watch(['get', 'gd/brief', '-w']);
    await eventually('the watch shows the object', () => watch.pages('GameDeployment ').length > 0);
    await installation.kubectl(['delete', 'gamedeployment/brief']);
    const gone = 'holdfast: There is no gamedeployment/brief in namespace default\n';
    await eventually('the watch reports the deletion', () => watch.text.includes(gone));
    const before = watch.pages('GameDeployment ').length;
    await installation.kubectl(['apply', '-f', '-'], brief);
    await eventually('the watch shows the recreated object', () => watch.pages('GameDeployment ').length > before);
    expect(watch.text.split(gone)).toHaveLength(2);
    await watch.end();
    await installation.kubectl(['delete', 'gamedeployment/brief']);
  });

  test('resume advances the rollout and records the user', async () => {
    const { stdout, code } = await installation.holdfast([
      'resume',
      'gd/lobby',
      '--step',
      '1',
      '--by',
      'ana',
      '--reason',
      'good',
    ]);
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^Resumed step 1\. /)]);
    const followed = await installation.holdfast(['status', 'gd/lobby']);
    expect([followed.code, followed.stdout]).toEqual([3, expect.stringMatching(/ is paused .*--step 3\n$/s)]);
    const { stdout: page } = await installation.holdfast(['get', 'gd/lobby']);
    expect(page).toMatch(/^✔ +1 +pause +resumed +\w+ +ana$/m);
  });

  test('without a worker, get falls back to the workload status and resume times out', async () => {
    await controller.kill();
    const { stdout, code } = await installation.holdfast(['get', 'gd/lobby']);
    expect(code).toBe(0);
    expect(stdout).toMatch(/according to the workload status\nTemporal: .+/);
    expect(stdout).toMatch(/^▶ +3 +pause +paused/m);
    const result = await installation.holdfast(['resume', 'gd/lobby', '--via', 'temporal']);
    expect([result.code, result.stderr]).toEqual([
      1,
      expect.stringMatching(/^holdfast: No response to resume within 15 s/),
    ]);
  });

  test('without a controller, status times out instead of reporting the previous rollout', async () => {
    await controller.kill();
    await installation.kubectl(['scale', 'gd/lobby', '--replicas=4']);
    const { code, stdout } = await installation.holdfast(['status', 'gd/lobby', '--timeout', '100ms']);
    expect([code, stdout]).toEqual([5, expect.stringMatching(/^Waiting for the controller.*did not finish in time/s)]);
  });

  test('without Temporal, get falls back to the workload status and resume reports the connection error', async () => {
    const unreachable = ['--temporal-address', '127.0.0.1:1'];
    const { stdout } = await installation.holdfast(['get', 'gd/lobby', ...unreachable]);
    expect(stdout).toContain('Temporal: Cannot connect to Temporal at 127.0.0.1:1');
    expect(stdout).toMatch(/^▶ +3 +pause +paused/m);
    const result = await installation.holdfast(['resume', 'gd/lobby', '--via', 'temporal', ...unreachable]);
    expect([result.code, result.stderr]).toEqual([1, expect.stringMatching(/^holdfast: Cannot connect to Temporal/)]);
  });
});
