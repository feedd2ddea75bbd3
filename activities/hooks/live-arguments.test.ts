/** Which pods and which span of time the hook of a rollout asks Prometheus about, and when it does not ask yet. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { rolloutArguments } from '../../core/hooks/arguments.ts';
import { buildHookRun } from '../../core/hooks/new-hook-run.ts';
import { validateHookTemplate } from '../../core/hooks/validation.ts';
import { buildMetadataPatch } from '../../core/pods/in-place/patches.ts';
import { HOT_PATCH_STATE_ANNOTATION, IN_PLACE_STATE_ANNOTATION } from '../../core/well-known-keys.ts';
import type { HookArgument, HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { aPod, iso, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { listenForTest } from '../../test/support/loopback-server.ts';

const BY_NAME = 'rate(errors{pod=~"{{ args.CanaryPods }}"}[{{ args.Window }}])';
const BY_REVISION = 'rate(errors{hash="{{ args.CanaryRevision }}"}[2m]) / rate(errors{hash="old"}[1h])';
const SPAN = '{{ args.Now }} - {{ args.From }}';
const ago = (seconds: number) => iso(NOW - seconds * 1000);
const controller = (kind: string, name: string, uid: string) => [
  { apiVersion: 'v1', kind, name, uid, controller: true },
];

/** Its process is `seconds` old, beyond the margin for clocks. */
const created = (name: string, seconds: number, revision = 'r2') =>
  aPod(revision, name).with(({ metadata, status }) => {
    metadata.ownerReferences = controller('GameDeployment', 'lobby', 'w');
    status!.containerStatuses![0]!.state = { running: { startedAt: ago(seconds + 2) } };
  });

/** It got the label of r2 ten minutes ago. Without `seconds`, the old process still runs. */
function updated(name: string, seconds?: number, state: object = {}) {
  const old = { imageID: 'sha256:r1', containerID: 'containerd://old', specImage: 'game:r1' };
  const patch = { revision: 'r2', updateTimestamp: ago(600), lastContainerStatuses: { game: old }, ...state };
  return created(name, seconds ?? 3600)
    .annotated({ [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(patch) })
    .with(({ status }) => {
      if (seconds === undefined) Object.assign(status!.containerStatuses![0]!, old, { image: 'game:r1' });
    });
}

function reloaded(seconds: number, annotation: string, state: object) {
  const patch = { revision: 'r2', updateTimestamp: ago(seconds), lastContainerStatuses: {}, ...state };
  return created('a', 3600).annotated({ [annotation]: JSON.stringify(patch) });
}

function relabeled(seconds: number) {
  const template = templateOf('game:r2');
  const { pod } = created('a', 3600, 'r1');
  const patch = buildMetadataPatch(pod, template, { name: 'r2', template }, NOW - seconds * 1000) as Pod;
  const annotations = Object.entries(patch.metadata.annotations!).filter(([, value]) => value !== null);
  return created('a', 3600).annotated(Object.fromEntries(annotations));
}

interface Options {
  query?: string;
  given?: Record<string, string>;
  declared?: HookArgument[];
  /** The canary of a Deployment. */
  replicaSet?: string;
  runAgeSeconds?: number;
  hasSeries?: boolean;
}

/** Takes the one measurement of a step hook. Returns the query that was sent, or else the run's message. */
async function measure(canary: { pod: Pod }[], options: Options = {}) {
  const { query = BY_NAME, given = {}, declared, replicaSet, runAgeSeconds = 3000 } = options;
  const queries: string[] = [];
  const result = options.hasSeries === false ? [] : [{ value: [0, '0'] }];
  const server = createServer(async (request, response) => {
    queries.push(new URLSearchParams(await text(request)).get('query')!);
    response.end(JSON.stringify({ status: 'success', data: { resultType: 'vector', result } }));
  });
  const provider = { prometheus: { address: `http://127.0.0.1:${await listenForTest(server)}`, query } };
  const metrics = [{ name: 'errors', successCondition: 'result[0] < 1', consecutiveErrorLimit: 0, provider }];
  const template = { metadata: { name: 'errors' }, spec: { args: declared, metrics } } as HookTemplate;
  expect(validateHookTemplate(template.spec)).toEqual([]);
  const kind = replicaSet ? 'Deployment' : 'GameDeployment';
  const owner = { kind, metadata: { name: 'lobby', namespace: 'default', uid: 'w' } };
  const built = buildHookRun({
    template,
    owner,
    step: { templateName: 'errors', args: Object.entries(given).map(([name, value]) => ({ name, value })) },
    purpose: { type: 'canary', revision: replicaSet ?? 'r2', stepIndex: 0, attempt: 1 },
    defaults: rolloutArguments(owner.metadata, { stable: 'r1', canary: 'r2' }),
  });
  if (!('hookRun' in built)) throw new Error(built.message);
  const fixture = await MeasurementFixture.open();
  onTestFinished(() => fixture.close());
  for (const { pod } of canary) fixture.api.client.put('pods', pod);
  if (replicaSet) {
    const spec = { selector: { matchLabels: { 'pod-template-hash': 'r2' } }, template: templateOf('game:r2') };
    const set = { metadata: { name: replicaSet, namespace: 'default', uid: replicaSet }, spec };
    fixture.api.client.put('replicasets', set);
  }
  fixture.given([]);
  fixture.api.change((run) => {
    const { name, uid } = run.metadata;
    run.metadata = { ...built.hookRun.metadata, name, uid, creationTimestamp: ago(runAgeSeconds) };
    run.spec = built.hookRun.spec;
  });
  fixture.nowMs = () => NOW;
  fixture.api.beforeWrite = (write) => write === 2 && fixture.abortController.abort();
  await fixture.measure().catch(() => expect(fixture.abortController.signal.aborted).toBe(true));
  const { phase, message, metricResults = [] } = fixture.api.run!.status!;
  // A measurement that waits counts for no limit.
  if (phase === 'Running') expect(metricResults[0]?.count ?? metricResults[0]?.error).toBeUndefined();
  return phase === 'Successful' ? queries.join() : `${phase}: ${message}`;
}

const asks = (pods: string, window: string) => `rate(errors{pod=~"${pods}"}[${window}])`;
const waits = (pod: string, seconds = 60, cause = '') =>
  `Running: metric errors is waiting for pod ${pod} to run the new version for ${seconds}s without a restart${cause}`;
const UNSELECTED = ', because the query does not use CanaryPods';

describe('CanaryPods and Window', () => {
  it.each([
    ['start with the youngest process', [created('a', 200), updated('b', 90)], asks('a|b', '90s')],
    ['do not grow beyond five minutes', [created('a', 3000)], asks('a', '300s')],
    ['leave out an old process under the new label', [created('a', 200), updated('b')], asks('a', '200s')],
    ['leave out the pods by which the canary has just grown', [created('a', 200), created('b', 5)], asks('a', '200s')],
    ['leave out other revisions', [created('a', 200), created('b', 200, 'r1')], asks('a', '200s')],
    ['include a pod that is not Ready', [updated('a', 70).notReady()], asks('a', '70s')],
    ['match a dot literally', [created('eu.a', 70)], asks('eu[.]a', '70s')],
    ['start after a hot patch', [reloaded(100, HOT_PATCH_STATE_ANNOTATION, {})], asks('a', '70s')],
    ['start after a reload', [reloaded(100, IN_PLACE_STATE_ANNOTATION, { reloads: ['game'] })], asks('a', '70s')],
    ['start after a resize or new labels', [relabeled(72)], asks('a', '70s')],
    ['wait for a pod', [], 'Running: metric errors is waiting for a pod of the new version'],
    ['wait for the old process to end', [updated('a')], waits('a')],
    ['wait for the last container of an ordered update', [updated('a', 200, { pending: ['chat'] })], waits('a')],
    ['wait until a rate is possible', [created('a', 59)], waits('a')],
    ['wait for a pod that is down', [created('a', 200).unstarted()], waits('a')],
  ])('%s', async (_name, pods, expected) => {
    expect(await measure(pods)).toBe(expected);
  });

  it('wait for all pods that a step has updated before its hook', async () => {
    expect(await measure([created('a', 200), created('b', 5)], { runAgeSeconds: 3 })).toBe(waits('b'));
  });

  it.each(['lobby-r2', `${'long-'.repeat(13)}r2`])(
    'select only ReplicaSet %s, even with another CanaryRevision',
    async (replicaSet) => {
      const ownedBy = (name: string, set: string, hash: string) =>
        created(name, 100).with(({ metadata }) => {
          metadata.labels = { 'pod-template-hash': hash };
          metadata.ownerReferences = controller('ReplicaSet', set, set);
        });
      const pods = [ownedBy('a', replicaSet, 'r2'), ownedBy('b', 'lobby-r1', 'r1'), ownedBy('c', 'twin-r2', 'r2')];
      expect(await measure(pods, { replicaSet, given: { CanaryRevision: 'v2' } })).toBe(asks('a', '100s'));
    },
  );

  it('wait for missing data while the window grows, and never pass without it', async () => {
    expect(await measure([created('a', 299)], { hasSeries: false })).toMatch(/^Running: .* waiting for data/);
    expect(await measure([created('a', 300)], { hasSeries: false })).toMatch(/^Inconclusive: .* no series/);
  });

  it('have the limits that a workload sets', async () => {
    expect(await measure([created('a', 3000)], { given: { MaxWindow: '10m' } })).toBe(asks('a', '600s'));
    expect(await measure([created('a', 30)], { given: { MaxWindow: '20s' } })).toBe(asks('a', '20s'));
    expect(await measure([created('a', 100)], { given: { MinWindow: '2m' } })).toBe(waits('a', 120));
    expect(await measure([], { given: { MaxWindow: '5' } })).toMatch(/^Error: .*argument MaxWindow is not a duration/);
  });

  it("give way to a user's arguments, but not to a declaration without a value", async () => {
    const declared = [{ name: 'Window', value: '1h' }, { name: 'CanaryPods' }];
    expect(await measure([created('a', 70)], { declared })).toBe(asks('a', '1h'));
    expect(await measure([], { declared, given: { CanaryPods: 'x' } })).toBe(asks('x', '1h'));
  });
});

describe('a query that does not select by name', () => {
  const now = NOW / 1000;

  it('gets a From after the last restart in place', async () => {
    expect(await measure([created('a', 3000)], { query: SPAN })).toBe(`${now} - ${now - 300}`);
    expect(await measure([created('a', 3000), updated('b', 80)], { query: SPAN })).toBe(`${now} - ${now - 80}`);
    expect(await measure([created('a', 3000), updated('b')], { query: SPAN })).toBe(waits('b', 60, UNSELECTED));
  });

  it("waits until the old process has left the range of CanaryRevision's selector", async () => {
    const query = BY_REVISION;
    const sent = query.replace('{{ args.CanaryRevision }}', 'r2');
    expect(await measure([updated('a')], { query })).toBe(waits('a', 120, UNSELECTED));
    expect(await measure([updated('a', 119)], { query })).toBe(waits('a', 120, UNSELECTED));
    expect(await measure([updated('a', 120)], { query })).toBe(sent);
    expect(await measure([created('a', 1)], { query })).toBe(sent);
  });
});
