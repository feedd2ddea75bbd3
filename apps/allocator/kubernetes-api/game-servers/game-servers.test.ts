import { expect, test } from 'vitest';
import { RETIRED_BY_ANNOTATION, STATE_LABEL } from '../../../../crds/api.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import {
  aClaimedPod,
  aFreePod,
  aReleasedPod,
  aReservedPod,
  aSharedPod,
} from '../../../../test/support/fixtures/claims.ts';
import { chooseFormat } from './formats.ts';
import { toGameServer } from './object.ts';
import { readFilter } from './selectors.ts';
import { findVersionIn, formatVersions, parseVersions } from './versions.ts';

const view = (builder: { build(): Pod }) => toGameServer(builder.build(), 'matches');
const aRetiredPod = () =>
  aFreePod('r1').with(({ metadata }) => Object.assign(metadata.labels!, { [STATE_LABEL]: 'retired' }));

test.each([
  ['Starting', aReleasedPod('r1').with(({ spec }) => Object.assign(spec, { nodeName: undefined }))],
  ['Scheduled', aReleasedPod('r1')],
  ['Scheduled', aFreePod('r1').notReady(0)],
  ['Ready', aFreePod('r1')],
  ['Reserved', aReservedPod('r1')],
  ['Allocated', aClaimedPod('r1').notReady(0)],
  ['Unhealthy', aClaimedPod('r1').phase('Failed')],
  ['Unhealthy', aRetiredPod().annotated({ [RETIRED_BY_ANNOTATION]: 'unhealthy' })],
  ['Shutdown', aClaimedPod('r1').phase('Succeeded')],
  ['Shutdown', aRetiredPod()],
])('the state is %s (%#)', (state, pod) => {
  expect(view(pod).status.state).toBe(state);
});

test("a shared pod's claims are a list, and no pod's environment is shown", () => {
  const env = [{ name: 'PASSWORD', value: 'secret' }];
  const server = view(
    aSharedPod('r1', { one: 2, two: 1 }).with(({ spec }) => Object.assign(spec.containers[0]!, { env })),
  );
  expect(server.status.lists).toEqual({ matches: { capacity: 4, values: ['one', 'two'] } });
  expect(JSON.stringify(server)).not.toContain('secret');
});

// The fields without a default in Quilkin's src/providers/k8s/agones.rs. It silently skips a server that lacks one.
test.each([[[]], [[{ name: 'game', containerPort: 7777 }]]])(
  'Quilkin can decode a server with the ports %j',
  (ports) => {
    const server = view(aClaimedPod('r1').with(({ spec }) => Object.assign(spec.containers[0]!, { ports })));
    const [text, object] = [expect.any(String), expect.any(Object)];
    expect(JSON.parse(JSON.stringify(server))).toMatchObject({
      metadata: object,
      spec: {
        ports: ports.map(({ name }) => ({ name })),
        health: object,
        scheduling: 'Packed',
        sdkServer: object,
        template: object,
      },
      status: {
        state: 'Allocated',
        address: text,
        addresses: expect.any(Array),
        nodeName: text,
        ports: ports.map(({ name }) => ({ name, port: 7777 })),
      },
    });
  },
);

const SERVER = view(
  aClaimedPod('r1')
    .with(({ metadata }) => Object.assign(metadata, { name: 'arena-a' }))
    .annotated({ 'holdfast.dev/claim-data': '{"labels":{"map":"dust","none":""}}' }),
);

test.each([
  ['labelSelector', '', true],
  ['labelSelector', 'map=dust', true],
  ['labelSelector', ' map == dust , none= ', true],
  ['labelSelector', 'map!=dust', false],
  ['labelSelector', 'other!=dust,!constructor,map', true],
  ['labelSelector', 'map in (harbor, dust),none', true],
  ['labelSelector', 'none,map notin (harbor,dust)', false],
  ['fieldSelector', 'metadata.name=arena-a,status.state!=Ready', true],
  ['fieldSelector', 'metadata.name=arena-a,metadata.name=arena-b', false],
])('%s "%s" matches: %s', (parameter, text, matches) => {
  expect(readFilter(new URLSearchParams({ [parameter]: text })).matches(SERVER)).toBe(matches);
});

test.each([
  ['labelSelector', 'map in (dust'],
  ['labelSelector', 'level>3'],
  ['labelSelector', '=dust'],
  ['fieldSelector', 'spec.container=game'],
  ['fieldSelector', 'metadata.name'],
])('%s "%s" is refused', (parameter, text) => {
  expect(() => readFilter(new URLSearchParams({ [parameter]: text }))).toThrow(`${parameter}: `);
});

test.each([[[]], [['eu']], [['eu', 'eu-2', 'west-eu']]])(
  'a version of %j is valid for only those namespaces',
  (names) => {
    const versions = new Map(names.map((name, index) => [name, `${index + 7}`]));
    const text = formatVersions(versions);
    expect(parseVersions(text, names)).toEqual(versions);
    expect(names.map((name) => findVersionIn(text, name))).toEqual([...versions.values()]);
    expect(() => parseVersions(text, [...names, 'us'])).toThrow('not for the namespaces');
  },
);

test('a metadata client gets only metadata', () => {
  const format = chooseFormat(
    'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1',
    new URLSearchParams(),
  );
  expect(format.list([SERVER], {})).toEqual({
    ...{ apiVersion: 'meta.k8s.io/v1', kind: 'PartialObjectMetadataList', metadata: {} },
    items: [{ apiVersion: 'meta.k8s.io/v1', kind: 'PartialObjectMetadata', metadata: SERVER.metadata }],
  });
});
