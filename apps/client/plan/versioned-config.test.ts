import { expect, test } from 'vitest';
import { withRevisionTemplate } from '../../../core/config-maps/template.ts';
import { createPod, withAnnotations } from '../../../core/preview/simulated-pods.ts';
import { newControllerRevision } from '../../../core/revisions/revisions.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import { aWorkload, NOW, templateOf } from '../../../test/support/fixtures/pods.ts';
import { type ClusterReader, FORBIDDEN } from './cluster-reader.ts';
import { judgeMember, previewWorkload } from './previews.ts';

const MOUNT = { volumeMounts: [{ name: 'rules', mountPath: '/rules' }] };
const MODE = { env: [{ name: 'MODE', valueFrom: { fieldRef: { fieldPath: "metadata.annotations['mode']" } } }] };

const aTemplate = (annotations = {}, initContainers?: object[]) => ({
  metadata: { ...templateOf('').metadata, annotations },
  spec: {
    volumes: [{ name: 'rules', configMap: { name: 'rules' } }],
    initContainers,
    containers: [
      { name: 'game', image: 'game:1', ...MOUNT },
      { name: 'log', image: 'log:1', ...MODE },
    ],
  },
});

interface Case {
  spec?: object;
  edit?: object;
  /** Of the ConfigMap in the input. */
  data?: object;
  reload?: boolean;
  isForbidden?: boolean;
  mapPod?: (pod: Pod) => Pod;
}

function buildApply({ spec, edit, data, reload, isForbidden, mapPod = (pod) => pod }: Case) {
  const base = aWorkload({
    replicas: 2,
    updateStrategy: { type: 'InplaceUpdate' },
    config: [{ configMap: 'rules', reload }],
  });
  const stored = { kind: 'ConfigMap', metadata: { ...base.metadata, name: 'rules' }, data: { a: '1' } };
  const config = { specHash: '', contents: [{ configMap: 'rules', reload, ...measureContent(stored) }] };
  const status = { currentRevision: 'r1', updateRevision: 'r1', config };
  const live = { ...base, spec: { ...base.spec, template: aTemplate(), ...spec }, status } as GameWorkload;
  const recorded = withRevisionTemplate(live);
  const revision = { name: 'r1', number: 1, template: recorded.spec.template };
  const pods = ['lobby-a', 'lobby-b'].map((pod) =>
    mapPod(createPod(live, revision, { act: 'create', pod, revision: 'r1', reason: '' }, NOW - 3_600_000)),
  );
  const reader = {
    dependents: () => ({ pods, controllerRevisions: [newControllerRevision(recorded, 1, 'r1')] }),
    nodes: () => ({}),
    hookTemplates: () => [],
    listPermitted: () => [],
    mayRead: () => true,
    find: () => (isForbidden ? FORBIDDEN : stored),
  } as unknown as ClusterReader;
  const others = data ? [{ ...stored, data }] : [];
  const context = {
    reader,
    others,
    inputs: new Map(),
    deleted: new Map(),
    skipped: [],
    isClientDryRun: true,
    nowMs: NOW,
  };
  return [context, { live, applied: { ...live, spec: { ...live.spec, ...edit } } as GameWorkload }] as const;
}

const preview = (edit: Case) => previewWorkload(...buildApply(edit));

const EDITED = { data: { a: '2' } };
const INIT = { name: 'init', image: 'init:1', ...MOUNT };

const inReload = (pod: Pod): Pod => {
  const delivery = { step: 'write', slots: [0], staysInService: true };
  const state = { revision: 'r1', updateTimestamp: new Date(NOW).toISOString(), lastContainerStatuses: {}, delivery };
  return withAnnotations(pod, { [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(state) });
};

test.for<[string, string, Case]>([
  ['restart', 'ConfigMap rules changes for game', EDITED],
  ['reload', 'the files of game change', { ...EDITED, reload: true }],
  ['reload', 'its update has begun', { reload: true, mapPod: inReload }],
  [
    'restart',
    'for init, game',
    { ...EDITED, spec: { template: aTemplate({}, [{ ...INIT, restartPolicy: 'Always' }]) } },
  ],
  ['recreate', 'of init container init', { ...EDITED, spec: { template: aTemplate({}, [INIT]) } }],
  ['recreate', 'spec.config cannot change', { edit: { config: [] } }],
  ['restart', 'the variable MODE changes for log', { edit: { template: aTemplate({ mode: 'duel' }) } }],
  [
    'restart',
    'in-place-at changes for game, log',
    { edit: { template: aTemplate({ 'holdfast.dev/restarted-in-place-at': '2026-01-01T00:00:00Z' }) } },
  ],
])('%s, because %s', async ([action, reason, edit]) => {
  const pods = [{ action, count: 2, reason: expect.stringContaining(reason) }];
  expect(await preview(edit)).toMatchObject({ steps: [{ pods }], blockers: [], warnings: [] });
});

test('only the post-update hook runs for a reload', async () => {
  const strategy = { hook: { templateName: 'tell' } };
  const spec = { preInplaceUpdateStrategy: strategy, postInplaceUpdateStrategy: strategy };
  const { steps } = await preview({ ...EDITED, reload: true, spec });
  expect(steps).toMatchObject([{ pods: [{ hookBefore: undefined, hookAfter: 'tell' }] }]);
});

test.for<[string, Case]>([
  ['does not use ConfigMap "other"', { edit: { config: [{ configMap: 'rules' }, { configMap: 'other' }] } }],
  ['would exceed 64 MiB', { data: { a: 'x'.repeat(1_000_000) }, edit: { replicas: 70 } }],
  ['data["port"] must be a string', { data: { port: 7777 } }],
])('is blocked by: %s', async ([text, edit]) => {
  const blockers = [{ message: expect.stringContaining(text) }];
  expect(await preview(edit)).toMatchObject({ blockers, totals: { restart: 0, recreate: 0 } });
});

test("a Release's forecast gets the content after the apply", async () => {
  const { contents } = await judgeMember(...buildApply(EDITED));
  expect(contents).toMatchObject([{ hash: measureContent({ metadata: { name: 'rules' }, ...EDITED }).hash }]);
});

test('a user who may not read ConfigMaps sees the pods, but no keys', async () => {
  expect(await preview({ isForbidden: true })).toMatchObject({ steps: [], blockers: [] });
  expect(await preview({ ...EDITED, isForbidden: true })).toMatchObject({
    totals: { restart: 2 },
    config: [{ keys: undefined }],
  });
});
