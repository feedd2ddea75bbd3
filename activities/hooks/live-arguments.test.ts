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
import { ObjectStore } from '../../kubernetes/store.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { aPod, iso, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { listenForTest } from '../../test/support/loopback-server.ts';
import type { HookPorts } from './measure-run.ts';
import { PodHistories } from './pod-histories.ts';

const BY_NAME = 'rate(errors{pod=~"{{ args.CanaryPods }}"}[{{ args.Window }}])';
const BY_REVISION = 'rate(errors{hash="{{ args.CanaryRevision }}"}[2m]) / rate(errors{hash="old"}[1h])';
const SPAN = '{{ args.Now }} - {{ args.From }}';
const ago = (seconds: number) => iso(NOW - seconds * 1000);
const controller = (kind: string, name: string, uid: string) => [
  { apiVersion: 'tkex.tencent.com/v1alpha1', kind, name, uid, controller: true },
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

const zone = (name: string, seconds: number) =>
  created(name, seconds).with(({ metadata }) => {
    metadata.ownerReferences = controller('GameStatefulSet', 'lobby', 'w');
  });

const restarted = (name: string, seconds: number) =>
  created(name, 5).with(({ metadata, status }) => {
    metadata.creationTimestamp = ago(seconds + 2);
    status!.containerStatuses![0]!.restartCount = 7;
  });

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
  ports?: Partial<HookPorts>;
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
  fixture.ports = options.ports ?? {};
  fixture.api.beforeWrite = (write) => write === 2 && fixture.abortController.abort();
  await fixture.measure().catch(() => expect(fixture.abortController.signal.aborted).toBe(true));
  const { phase, message, metricResults = [] } = fixture.api.run!.status!;
  // A measurement that waits counts for no limit.
  if (phase === 'Running') expect(metricResults[0]?.count ?? metricResults[0]?.error).toBeUndefined();
  return phase === 'Successful' ? queries.join() : `${phase}: ${message}`;
}

const asks = (pods: string, window: string) => `rate(errors{pod=~"${pods}"}[${window}])`;
const waits = (pod: string, seconds = 60, cause = '') =>
  `Running: metric errors is waiting for pod ${pod} to run the new version for ${seconds}s${cause}`;
const UNSELECTED = ', because the query does not use CanaryPods';

describe('CanaryPods and Window', () => {
  it.each([
    ['start with the youngest process', [created('a', 200), updated('b', 90)], asks('a|b', '90s')],
    ['do not grow beyond five minutes', [created('a', 3000)], asks('a', '300s')],
    ['leave out an old process under the new label', [created('a', 200), updated('b')], asks('a', '200s')],
    ['include a young pod', [created('a', 200), created('b', 5)], asks('a|b', '200s')],
    ['leave out a pod that has just run another version', [created('a', 200), updated('b', 5)], asks('a', '200s')],
    ['leave out a young pod whose name is reused', [zone('a', 200), zone('b', 5)], asks('a', '200s')],
    ['start after the older pod of such a name', [zone('a', 200), zone('b', 90)], asks('a|b', '90s')],
    ['include a game that restarts after each match', [restarted('a', 200)], asks('a', '200s')],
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
      // The names of a long ReplicaSet's pods lack its hash.
      const names = replicaSet === 'lobby-r2' ? 'a|lobby-r2-[^-aeiou]{5}' : 'a';
      expect(await measure(pods, { replicaSet, given: { CanaryRevision: 'v2' } })).toBe(asks(names, '100s'));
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

describe('the pods that have ended', () => {
  interface Past {
    /** Each pod is deleted that many seconds ago. */
    ended: [{ pod: Pod }, number][];
    watchedSeconds?: number;
    /** The watch is down between these two, in seconds ago. */
    gap?: [number, number];
    abortedSecondsAgo?: number;
    isFleet?: boolean;
  }

  function remember({ ended, watchedSeconds = 400, gap = [0, 0], abortedSecondsAgo, isFleet = true }: Past): Options {
    let seconds = watchedSeconds;
    const isWatching = () => seconds > gap[0] || seconds <= gap[1];
    const gameDeployments = new ObjectStore();
    const pods = { isFresh: () => false, isWatching, in: () => ({ isWatching }) };
    const stores = { pods, gameDeployments } as unknown as NonNullable<HookPorts['stores']>;
    const podHistories = new PodHistories(stores, () => NOW - seconds * 1000);
    for (; seconds >= 0; seconds -= 1) {
      const conditions = seconds === abortedSecondsAgo ? [{ type: 'Progressing', reason: 'RolloutAborted' }] : [];
      const metadata = { namespace: 'default', name: 'lobby', uid: 'w', resourceVersion: String(1000 - seconds) };
      const status = { currentRevision: 'r1', updateRevision: 'r2', conditions };
      const workload = { kind: 'GameDeployment', metadata, spec: isFleet ? { fleet: {} } : {}, status };
      gameDeployments.apply('MODIFIED', workload);
      podHistories.sweep();
      for (const [{ pod }, at] of ended) if (at === seconds) podHistories.record(pod);
    }
    seconds = 0;
    return { ports: { stores, podHistories } };
  }

  const match = (name: string, seconds: number, revision?: string): Past['ended'][number] => [
    created(name, seconds, revision),
    seconds - 25,
  ];
  const ended = [match('a', 390), match('b', 100), match('c', 75), match('d', 50), match('old', 60, 'r1')];
  const young = [created('e', 20)];
  const UNWATCHED = "Running: metric errors is waiting for the controller to watch the fleet's pods for 60s";

  it.each<[string, Partial<Past>, string]>([
    ['count in the window, so matches of 25 s are judged', {}, asks('b|c|d|e', '100s')],
    ['must have run for a minute', { ended: [match('b', 100)] }, waits('e')],
    ['limit the window after a restart', { watchedSeconds: 80 }, asks('b|c|d|e', '80s')],
    ['are unknown just after a restart', { watchedSeconds: 55 }, UNWATCHED],
    ['are unknown after a gap in the watch', { gap: [70, 55] }, UNWATCHED],
    ['survive a short gap', { gap: [70, 65] }, asks('b|c|d|e', '100s')],
    ['do not count against a retry', { abortedSecondsAgo: 60 }, asks('c|d|e', '75s')],
    ['lose a name to another revision', { ended: [...ended, match('b', 30, 'r1')] }, asks('c|d|e', '75s')],
    ['do not get the samples of an earlier name', { ended: [...ended, match('e', 50, 'r1')] }, asks('b|c|d', '100s')],
  ])('%s', async (_name, past, expected) => {
    expect(await measure(young, remember({ ended, ...past }))).toBe(expected);
  });

  it('keep a survivor from passing alone, but delay only a fleet', async () => {
    const survivor = [created('s', 200)];
    expect(await measure(survivor, remember({ ended, watchedSeconds: 5 }))).toBe(UNWATCHED);
    expect(await measure(survivor, remember({ ended, gap: [3, -1] }))).toBe(UNWATCHED);
    expect(await measure(survivor, remember({ ended, watchedSeconds: 5, isFleet: false }))).toBe(asks('s', '200s'));
  });

  it('are not measured once no pod is left', async () => {
    expect(await measure([], remember({ ended }))).toMatch(/waiting for a pod of the new version$/);
  });

  it('shorten the window of a busy fleet', async () => {
    const many = Array.from({ length: 3000 }, (_, index) => match(`m${index}`, 325 - Math.floor(index / 10)));
    const query = await measure(young, remember({ ended: many }));
    expect([query.split('|').length, /\[\d+s\]/.exec(query)?.[0]]).toEqual([1001, '[101s]']);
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
