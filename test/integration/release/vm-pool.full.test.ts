/** The chart in examples/vm-pool, with simulated VMs. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { validateHookTemplate } from '../../../core/hooks/validation.ts';
import { policyObjects } from '../../../deploy/manifests/objects.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodes, pods } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { listOf, serveCheck, untilRelease } from './fixture.ts';

let cluster: ControlPlane;
const stopped = new AbortController();
let watching: Promise<unknown>;
/** The most VMs that were not ready at one time. */
let mostDown = 0;

const render = async (image: string) =>
  parseAllDocuments(await cluster.helm(['template', 'web', 'examples/vm-pool', `--set=image=${image}`])).map((each) =>
    each.toJS(),
  );

/** Nothing answers at a simulated VM's Service, so the hook asks a server of the test. */
async function ship(image: string, isGood: () => boolean = () => true, rest: object = {}): Promise<void> {
  const { spec } = await serveCheck(isGood);
  const objects = await render(image);
  objects.find(({ kind }) => kind === 'HookTemplate').spec = spec;
  Object.assign(objects.find(({ kind }) => kind === 'Release').spec.stages[1], rest);
  // A restarted guest counts as ready only once its probe could have failed.
  for (const { kind, spec: vm } of objects)
    if (kind === 'ComputeNode')
      Object.assign(vm.readinessProbe, { periodSeconds: 1, timeoutSeconds: 1, failureThreshold: 1 });
  await cluster.apply(listOf(objects));
}

async function watchReadiness(): Promise<void> {
  const down = new Set<string>();
  for await (const event of cluster.client.watch(computeNodes, { signal: stopped.signal, timeoutSeconds: 3600 })) {
    if (event.type === 'BOOKMARK') continue;
    const { metadata, status } = event.object;
    if (status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True') down.delete(metadata.name);
    else down.add(metadata.name);
    mostDown = Math.max(mostDown, down.size);
  }
}

/** No container runs on a simulated node. */
async function finishCopies(): Promise<void> {
  const options = { signal: stopped.signal, timeoutSeconds: 3600, fieldSelector: 'status.phase=Running' };
  const succeeded = mergePatch({}, { status: { phase: 'Succeeded' } });
  for await (const event of cluster.client.watch(pods, options))
    if (event.type === 'ADDED' && event.object.metadata.name.startsWith('carry-'))
      await cluster.client
        .patch(pods, event.object.metadata, succeeded, { subresource: 'status' })
        .catch((error) => expect(isApiError(error)).toBe(true));
}

/** Waits until the VMs are ready on root disks from these images. */
const untilImages = (...images: string[]) =>
  eventually(`the VMs run ${images.join()}`, async () => {
    const { items } = await cluster.client.list(computeNodes);
    const read = ({ status }: (typeof items)[number]) =>
      status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True' &&
      status.root?.current.image?.containerDisk;
    expect(items.map(read)).toEqual(images);
    return true;
  });

const untilAborted = async (stage: string) =>
  eventually('the abort has ended', async () => {
    const { message } = await untilRelease(cluster, 'web', 'ReleaseAborted', stage);
    return !/Not (yet|ready)/.test(message) && message;
  });

beforeAll(async () => {
  cluster = await startControlPlane();
  const isStopped = (error: unknown) => expect(isApiError(error, 'aborted')).toBe(true);
  watching = Promise.all([watchReadiness().catch(isStopped), finishCopies().catch(isStopped)]);
  const policy = policyObjects('no-refused-image', {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
    },
    validations: [{ expression: "!object.spec.?initContainers.orValue([]).exists(each, each.image == 'web:refused')" }],
  });
  await cluster.apply(listOf(policy));
});
afterAll(async () => {
  stopped.abort();
  await watching;
  await cluster?.stop();
});

test('the chart is valid, and its first version starts all VMs', async () => {
  const objects = await render('web:1');
  expect(validateHookTemplate(objects.find(({ kind }) => kind === 'HookTemplate').spec)).toEqual([]);
  await cluster.exec('kubectl', ['apply', '--dry-run=server', '--warnings-as-errors', '-f', '-'], listOf(objects));
  await ship('web:1');
  await untilImages('web:1', 'web:1', 'web:1');
  await untilRelease(cluster, 'web', 'ReleaseCompleted');
  mostDown = 0;
});

test('a failed hook returns the canary, a restart gives no other VM the image, and retry ships it', async () => {
  let isGood = false;
  await ship('web:2', () => isGood);
  expect(await untilAborted('canary')).toContain('The hook of stage canary failed');
  await cluster.holdfast('vm', 'restart', 'web-1');
  await untilImages('web:1', 'web:1', 'web:1');

  isGood = true;
  await cluster.holdfast('retry', 'release/web');
  expect((await untilRelease(cluster, 'web', 'ReleaseCompleted')).message).toMatch(/has passed all stages\.$/);
  await untilImages('web:2', 'web:2', 'web:2');
  expect(mostDown).toBe(1);
});

test('a canary that cannot get its image fails and returns, and a revert restarts nothing', async () => {
  await ship('web:refused');
  expect(await untilAborted('canary')).toContain('not ready after its rebuild');
  await untilImages('web:2', 'web:2', 'web:2');
  const before = (await cluster.vmPods()).map(({ metadata }) => metadata.uid);
  await ship('web:2');
  await untilRelease(cluster, 'web', 'ReleaseCompleted');
  expect((await cluster.vmPods()).map(({ metadata }) => metadata.uid)).toEqual(before);
});

test('an abort returns its stage one VM at a time across a restart of Holdfast, and a revert returns the canary', async () => {
  await ship('web:3', () => true, { pause: {} });
  await untilRelease(cluster, 'web', 'PausedByStage', 'rest');
  await cluster.holdfast('abort', 'release/web');
  await cluster.controllers[0]!.kill();
  await cluster.startController();
  await untilAborted('rest');
  await untilImages('web:3', 'web:2', 'web:2');

  await ship('web:2');
  expect((await untilRelease(cluster, 'web', 'ReleaseCompleted')).status?.rollback).toBe(true);
  await untilImages('web:2', 'web:2', 'web:2');
  expect(mostDown).toBe(1);
});

test('a Command for an earlier generation of a VM has no effect', async () => {
  const user = await cluster.kubectl('auth', 'whoami', '--output=jsonpath={.status.userInfo.username}');
  const spec = { user, target: { kind: 'ComputeNode', name: 'web-0' }, verb: 'abort', revision: '1' };
  const command = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'Command', metadata: { generateName: 'late-' }, spec };
  const name = await cluster.exec('kubectl', ['create', '--output=name', '-f', '-'], command);
  await expect
    .poll(async () => (await cluster.get(name.trim())).status)
    .toMatchObject({ phase: 'Rejected', message: expect.stringContaining('generation') });
});
