/** Puts a value of each wrong type at each place of a rich template. The CRD lets nearly all of them through. */

import { expect, test } from 'vitest';
import { recordAndObserve } from '../../activities/revisions/record-and-observe.ts';
import { report } from '../../activities/workload/report.ts';
import { isExposedToKarpenter } from '../../core/admission/protection.ts';
import { planOffer } from '../../core/claims/offer.ts';
import { resolveConfig } from '../../core/config-maps/resolve.ts';
import { findPodPort } from '../../core/pods/declared-ports.ts';
import { HOT_PATCH_CONFIG_ANNOTATION } from '../../core/pods/hot-patch/config.ts';
import { findSizeMismatches } from '../../core/pods/volume-sizes.ts';
import { listNeeds } from '../../core/preview/needs.ts';
import {
  listChecksumCandidates,
  listReplacedConfigMaps,
  listSharedConfigMaps,
} from '../../core/preview/shared-config.ts';
import { warnAboutVolumes } from '../../core/preview/volumes.ts';
import { resolveWorkloadPrewarm } from '../../core/prewarm/workload-job.ts';
import { findMisconfiguration } from '../../core/release/misconfigured.ts';
import { findMissingChangeCause } from '../../core/revisions/change-cause.ts';
import { describeWrongClaimTypes } from '../../core/revisions/template-mistakes.ts';
import { findChange } from '../../core/rollout/change.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { podTemplateSchema } from '../../crds/pod-template.ts';
import { apiError } from '../support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../support/fixtures/pod-activities.ts';
import { aPod, NOW } from '../support/fixtures/pods.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../support/fixtures/stateful-set-activities.ts';
import { useTestClock } from '../support/test-clock.ts';
import { describeSeed, freshSeeds } from '../support/tier.ts';
import { Random } from './random.ts';

useTestClock('skipping');

const container = (name: string, port: number) => ({
  name,
  image: `${name}:2`,
  imagePullPolicy: 'Always',
  command: ['run'],
  args: ['--fast'],
  ports: [{ name, containerPort: port, protocol: 'UDP' }],
  env: [
    { name: 'MODE', value: 'duel' },
    { name: 'MAP', valueFrom: { configMapKeyRef: { name: 'settings', key: 'map', optional: false } } },
  ],
  envFrom: [{ secretRef: { name: 'keys' } }],
  resources: { requests: { cpu: '1' }, limits: { memory: '1Gi' } },
  resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'NotRequired' }],
  volumeMounts: [{ name: 'settings', mountPath: '/settings', subPath: 'map' }],
  readinessProbe: { httpGet: { path: '/', port }, periodSeconds: 5 },
  lifecycle: { preStop: { exec: { command: ['save'] } } },
  securityContext: { runAsUser: 1000, capabilities: { drop: ['ALL'] } },
});

const TEMPLATE = {
  metadata: { labels: { app: 'lobby' }, annotations: { team: 'a' }, finalizers: ['example.com/keep'] },
  spec: {
    initContainers: [{ ...container('relay', 7001), restartPolicy: 'Always' }],
    containers: [container('game', 7000)],
    volumes: [
      { name: 'settings', configMap: { name: 'settings', items: [{ key: 'map', path: 'map' }] } },
      { name: 'all', projected: { sources: [{ configMap: { name: 'settings' } }] } },
      { name: 'world', persistentVolumeClaim: { claimName: 'world', readOnly: false } },
      { name: 'tmp', emptyDir: { medium: 'Memory' } },
    ],
    readinessGates: [{ conditionType: 'example.com/up' }],
    tolerations: [{ key: 'pool', operator: 'Exists' }],
    imagePullSecrets: [{ name: 'registry' }],
    nodeSelector: { pool: 'games' },
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{}] } } },
    securityContext: { runAsUser: 1000 },
    serviceAccountName: 'game',
    automountServiceAccountToken: false,
    restartPolicy: 'Always',
    nodeName: 'node-1',
    hostNetwork: false,
    terminationGracePeriodSeconds: 30,
  },
};

const FEATURES: object[][] = [
  ['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate'].map((type) => ({ updateStrategy: { type } })),
  [{}, { config: [{ configMap: 'settings' }] }, { config: [{ configMap: 'settings', reload: true }] }],
  [{}, { hostPorts: [{ name: 'game', from: 7000, to: 7009 }] }],
  [{}, { players: { protocol: 'A2S', port: 'game' } }],
  [{}, { fleet: { maxPods: 9 } }, { fleet: { maxPods: 9, agonesSdk: true } }],
];
const VALUES: unknown[] = [{ name: 'x' }, [{ name: 'x' }], ['x'], 'x', 7, true, null];

type Path = string[];
type Tree = Record<string, unknown>;

const typeOf = (value: unknown): string => (Array.isArray(value) ? 'list' : value === null ? 'null' : typeof value);
const valueAt = (tree: unknown, path: Path): unknown => path.reduce((value, key) => (value as Tree)[key], tree);
const listPaths = (value: unknown): Path[] =>
  typeof value === 'object'
    ? Object.entries(value!).flatMap(([key, child]) => [[key], ...listPaths(child).map((path) => [key, ...path])])
    : [];

function withValue(template: object, path: Path, value: unknown): PodTemplateSpec {
  const copy = structuredClone(template);
  (valueAt(copy, path.slice(0, -1)) as Tree)[path.at(-1)!] = value;
  return copy as PodTemplateSpec;
}

const TYPOS = listPaths(TEMPLATE).flatMap((path) =>
  VALUES.filter((value) => typeOf(value) !== typeOf(valueAt(TEMPLATE, path)))
    .filter((value) => podTemplateSchema.safeParse(withValue(TEMPLATE, path, value)).success)
    .map((value) => ({ path, value })),
);

/** Kubernetes takes null as unset, a number as a quantity, and a name as a probe's port. */
const isDecoded = (path: Path, value: unknown): boolean =>
  value === null ||
  (value === 7 && /^(cpu|memory|storage)$/.test(path.at(-1)!)) ||
  (value === 'x' && path.at(-1) === 'port');

/** What reads a template outside the workload's activities: the leader's tasks, the admission server and Releases. */
function readEverywhere(fixture: PodActivityFixture, workload: GameWorkload, target: string): void {
  const { template } = workload.spec;
  const controllerRevisions = fixture.cluster.all<ControllerRevision>('controllerrevisions');
  const pod = aPod('r1').build();
  const other = TEMPLATE as PodTemplateSpec;
  findPodPort(pod, 7000, template.spec);
  planOffer({ pod, workload, nowMs: NOW, findTemplate: () => template });
  isExposedToKarpenter(workload);
  findMisconfiguration(workload);
  listNeeds(workload);
  findMissingChangeCause(workload, controllerRevisions);
  resolveWorkloadPrewarm({
    workload,
    controllerRevisions,
    pods: [pod],
    target,
    stable: 'r1',
    update: target,
    nodeOf: () => ({ ready: true }),
    nowMs: 0,
  });
  for (const [from, to] of [
    [other, template],
    [template, other],
  ] as const) {
    findChange({ live: workload, before: from, after: to, nowMs: NOW });
    for (const list of [listSharedConfigMaps, listReplacedConfigMaps, listChecksumCandidates])
      list({ workload, hasSteps: true, from, to });
  }
}

const portsOf = ({ ports }: PodActivityFixture) =>
  ({ ...ports, recorder: { record() {} }, agonesSdk: { program: { image: 'sdk' }, ensureAccount() {} } }) as never;

/** Does what the workflow does after an edit, and returns the revision and the status that result. */
async function apply(fixture: PodActivityFixture, template: object, generation: number, stableRevision: string) {
  const { cluster, owner } = fixture;
  const ports = portsOf(fixture);
  const annotations = { 'imageloader.webhook.bkbcs.tencent.com': 'true', 'kubernetes.io/change-cause': 'typo' };
  const { metadata, spec } = fixture.workload;
  const edited = {
    ...fixture.workload,
    metadata: { ...metadata, generation, annotations },
    spec: { ...spec, template },
  } as GameWorkload;
  const readings = new Map([['settings', { hash: 'h', bytes: 1, keys: ['map'] }]]);
  const config = spec.config && resolveConfig(edited, { readings, recordedHashes: new Set() });
  const workload = cluster.put('gamedeployments', { ...edited, status: { config } } as GameWorkload);
  const look = fixture.observeRequest({ context: fixture.context({ stableRevision, allowance: undefined }) });
  const request = { key: KEY, uid: owner.uid, fence: look.fence, stableRevision, look };
  const { updateRevision, invalid: message } = await recordAndObserve(ports, request, anAttempt());
  const invalid = message === undefined ? undefined : { revision: updateRevision, message, sinceMs: NOW };
  const rest = { updateRevision, stableRevision, view: null, moving: false, consumedResume: [], events: [] };
  await report(ports, { ...look, context: { ...look.context, invalid }, ...rest } as never, anAttempt());
  readEverywhere(fixture, workload, updateRevision);
  const { conditions = [] } = cluster.all<GameWorkload>('gamedeployments')[0]?.status ?? {};
  return { updateRevision, progressing: conditions.find(({ type }) => type === 'Progressing') };
}

async function tryTypo(path: Path, value: unknown, random: Random): Promise<void> {
  const fixture = new PodActivityFixture(Object.assign({}, ...FEATURES.map((choices) => random.pick(choices))));
  const template = structuredClone(TEMPLATE);
  if (fixture.workload.spec.updateStrategy?.type === 'HotPatchUpdate')
    Object.assign(template.metadata.annotations, {
      [HOT_PATCH_CONFIG_ANNOTATION]: '{"container":"game","paths":["/maps"]}',
    });
  const isNew = random.chance(0.3);
  if (!isNew) for (const revision of ['r1', 'deleted']) fixture.adopt(aPod(revision, `lobby-${revision}`).build());
  const isWrong = !isDecoded(path, value);
  if (isWrong)
    fixture.cluster.fail({
      verb: 'create',
      plural: 'pods',
      error: apiError('badRequest', 'cannot unmarshal'),
      times: 2,
    });
  const { updateRevision, progressing } = await apply(fixture, withValue(template, path, value), 2, isNew ? '' : 'r1');
  const field = path.map((key) => (/^\d+$/.test(key) ? String.raw`\[\w+\]` : String.raw`\.${key}`)).join('');
  if (isWrong)
    expect(progressing).toMatchObject({
      reason: 'InvalidTemplate',
      message: expect.stringMatching(`spec.template${field}: `),
    });
  // The revision with the mistake stays in the history.
  await apply(fixture, template, 3, isNew ? updateRevision : 'r1');
}

// Each seed tries each place with one wrong type and one set of features, and consecutive seeds take the types in turn.
test.each(freshSeeds(35))(
  'no wrong type in a template throws, and the status names the field (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const failures = new Set<string>();
    for (const [index, typos] of [...Map.groupBy(TYPOS, ({ path }) => path).values()].entries()) {
      const { path, value } = typos[(seed + index) % typos.length]!;
      await tryTypo(path, value, random).catch((error: Error) =>
        failures.add(`${path.join('.')} = ${JSON.stringify(value)}: ${error.stack?.split('\n').slice(0, 3).join('')}`),
      );
    }
    expect([...failures], describeSeed(seed)).toEqual([]);
  },
);

test('no wrong type in a claim template throws, and the cause of its rejection names the field', async () => {
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName: 'ssd', resources: { requests: { storage: '1Gi' } } };
  for (const path of listPaths(spec))
    for (const value of VALUES.filter((each) => typeOf(each) !== typeOf(valueAt(spec, path)))) {
      const fixture = new StatefulSetActivityFixture();
      const { statefulSet: before } = fixture;
      const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: withValue(spec, path, value) }];
      const set = { ...before, spec: { ...before.spec, volumeClaimTemplates } } as unknown as typeof before;
      fixture.cluster.put('gamestatefulsets', set);
      const target = { key: STATEFUL_SET_KEY, uid: STATEFUL_SET_UID };
      const look = fixture.observeRequest({ ...target, context: fixture.statefulSetContext() });
      await recordAndObserve(portsOf(fixture), { ...target, fence: look.fence, look }, anAttempt());
      findSizeMismatches(set, (name) => ({ metadata: { name }, spec, status: { phase: 'Bound' } }));
      warnAboutVolumes(before, set);
      if (!isDecoded(path, value)) expect(describeWrongClaimTypes(set)).toContain(`[0].spec.${path[0]}`);
    }
});
