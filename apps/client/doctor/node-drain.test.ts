import { expect, test } from 'vitest';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkNodeDrain } from './node-drain.ts';

const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const NODE = anObject('Node', 'n', { status: READY });
const WORLD = { volumes: [{ name: 'w', persistentVolumeClaim: { claimName: 'w' } }] };
const containers = [{ name: 'game', volumeMounts: [{ name: 'w', mountPath: '/w' }] }];
const ON_N = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n'] }] }];

const localClaim = (namespace: string) => [
  anObject('PersistentVolumeClaim', `${namespace}/w`, { spec: { volumeName: 'v' } }),
  anObject('PersistentVolume', 'v', { spec: { nodeAffinity: { required: { nodeSelectorTerms: ON_N } } } }),
];

/** A GameStatefulSet whose last pod runs on the node. */
function servers(spec: object, podSpec: object = {}, ordinal = 0): KubernetesObject[] {
  const labels = { app: 'zone' };
  const template = { metadata: { labels }, spec: { containers, ...podSpec } };
  const ownerReferences = [{ kind: 'GameStatefulSet', name: 'zone', uid: 'z', controller: true }];
  const status = { ...READY, containerStatuses: [{ name: 'game', ready: true, state: { running: {} } }] };
  const fields = { spec: { replicas: ordinal + 1, selector: { matchLabels: labels }, template, ...spec } };
  return [
    anObject('GameStatefulSet', 'games/zone', fields, { uid: 'z' }),
    anObject(
      'Pod',
      `games/zone-${ordinal}`,
      { spec: { ...template.spec, nodeName: 'n' }, status },
      { labels, ownerReferences },
    ),
  ];
}

const TEMPORAL = anObject('Pod', 'operators/holdfast-temporal-0', { spec: { nodeName: 'n', containers, ...WORLD } });

test.for<[string, KubernetesObject[], RegExp]>([
  ['servers', [], /^ok: The node has no game server/],
  ['servers', servers({}), /^ok: pod\/zone-0 -n games can go/],
  ['servers', servers({ players: { protocol: 'Minecraft' } }), /^warning: .* waits for its players/],
  ['servers', servers({ preDeleteUpdateStrategy: { hook: { templateName: 'save' } } }), /^warning: .* pre-delete hook/],
  ['servers', servers({}, WORLD, 1), /^problem: .* would not come back.*zone-0 is not ready/],
  ['worlds', [...servers({}, WORLD), ...localClaim('games')], /^warning: .* stays on node n/],
  ['temporal', [TEMPORAL], /^ok: .* goes after the node's VMs$/],
  ['temporal', [TEMPORAL, ...localClaim('operators')], /^warning: .* Its volume stays/],
])('the check %s, case %#', async ([check, objects, expected]) => {
  const findings = await checkNodeDrain(doctorContext([NODE, ...objects]), 'n');
  expect(linesOf(findings.filter((each) => each.check === check))).toEqual([expect.stringMatching(expected)]);
});

test('an unknown node is an error, unless the user may not know', async () => {
  await expect(checkNodeDrain(doctorContext([NODE]), 'x')).rejects.toThrow('--node: there is no node x');
  const [first] = await checkNodeDrain(doctorContext([NODE], { isRestricted: true }), 'x');
  expect(first).toMatchObject({ status: 'skipped' });
});
