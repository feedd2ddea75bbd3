import { expect, test } from 'vitest';
import { findMisconfiguration } from './misconfigured.ts';

const label = { 'holdfast.dev/release': 'shards' };
const version = { 'holdfast.dev/version': '2' };
const member = { labels: label, annotations: version };
const game = (metadata: object, onTemplate: object = {}) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind: 'GameDeployment',
  metadata: { name: 'a', ...metadata },
  spec: { template: { metadata: onTemplate, spec: { containers: [] } } },
});
const apps = (kind: string, metadata: object = member) => ({ ...game(metadata), apiVersion: 'apps/v1', kind });
const cronJob = { ...apps('CronJob', {}), spec: { jobTemplate: { spec: game({}, member).spec } } };

test.each([
  ['the label on the template', game({ annotations: version }, { labels: label }), 'MisplacedLabel', 'shards'],
  ['the label as an annotation', game({ annotations: label }), 'MisplacedLabel', 'shards'],
  ['the version as a label', game({ labels: { ...label, ...version } }), 'MisplacedVersion', 'shards'],
  ['the version on the template', game({ labels: label }, member), 'MisplacedVersion', 'shards'],
  ['a misspelled version', game({ ...member, annotations: { 'holdfast.dev/verison': 2 } }), 'MisspelledKey', 'shards'],
  ['only a version', game({ annotations: version }), 'MissingLabel', undefined],
  ['an empty label', game({ labels: { 'holdfast.dev/release': null } }), 'MissingLabel', undefined],
  ['an impossible name', game({ labels: { 'holdfast.dev/release': 'Shards' } }), 'UnknownRelease', 'Shards'],
  ['a StatefulSet', apps('StatefulSet'), 'UnsupportedKind', 'shards'],
  ['the pods of a CronJob', cronJob, 'UnsupportedKind', 'shards'],
  ['a plain Deployment', apps('Deployment'), 'Unmanaged', 'shards'],
])('finds %s', (_, object, reason, release) => {
  expect(findMisconfiguration(object)).toMatchObject({ reason, release });
});

test.each([
  'holdfast.dev/relase',
  'holdfats.dev/Release',
  'holdfast.io/release',
  'holdfast-release',
  'holdfast.dev.release',
  'holdfast.dev/release-name',
])('takes %s for the label', (key) => {
  expect(findMisconfiguration(game({ labels: { [key]: 'shards' } }))).toMatchObject({
    reason: 'MisspelledKey',
    release: 'shards',
  });
});

test.each([
  ['a member with copies on its template', game(member, member)],
  [
    'the keys of other tools',
    game({
      labels: { release: 'a', version: '1', 'app.kubernetes.io/version': '1', 'meta.helm.sh/release-name': 'a' },
    }),
  ],
  ['other keys of Holdfast', game({ annotations: { 'holdfast.dev/resume': 'a', 'holdfast.dev/resize': 'a' } })],
  ['a Service', { ...apps('Service'), spec: {} }],
  ['an owned ReplicaSet', apps('ReplicaSet', { ...member, ownerReferences: [{ controller: true }] })],
])('accepts %s', (_, object) => {
  expect(findMisconfiguration(object)).toBeUndefined();
});
