/** `matchLabels: {ring: }`, which each tool and the API server treat in their own way. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aRelease, untilRelease } from './fixture.ts';

const cluster = useSharedOperator('releases,notifiers,events');

function manifests(name: string, ring: string | null) {
  const selector = { matchLabels: { ring } };
  const release = aRelease(name, '1', [{ name: 'test', selector }]);
  return [release, { ...release, kind: 'Notifier', spec: { format: 'Slack', secretName: 'none', selector } }];
}

const untilWarning = (object: string, text: string) =>
  expect
    .poll(() => cluster.kubectl('get', 'events', '--field-selector=reason=BareSelector'))
    .toMatch(new RegExp(`${object} .*${text}`));

test.each([
  ['create', ['create'], [null]],
  ['client', ['apply'], [null]],
  ['client-edit', ['apply'], ['a', null]],
  ['server', ['apply', '--server-side'], [null]],
  ['server-edit', ['apply', '--server-side'], ['a', null]],
])('kubectl: %s', async (name, args, rings) => {
  for (const each of rings.flatMap((ring) => manifests(name, ring)))
    await cluster.exec('kubectl', [...args, '-f', '-'], each);
  const { message } = await untilRelease(cluster, name, 'InvalidSpec');
  expect(message).toContain('spec.stages[0].selector.matchLabels.ring has no value');
  await untilWarning(`notifier/${name}`, 'ring has no value');
});

test('a Helm upgrade without server-side apply', async () => {
  const chart = mkdtempSync(join(tmpdir(), 'chart-'));
  onTestFinished(() => rmSync(chart, { recursive: true }));
  mkdirSync(join(chart, 'templates'));
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: a\nversion: 1.0.0\n');
  for (const ring of ['a', null]) {
    for (const each of manifests('helm', ring))
      writeFileSync(join(chart, 'templates', `${each.kind}.yaml`), JSON.stringify(each));
    await cluster.helm(['upgrade', '--install', 'a', chart, '--server-side=false']);
  }
  await untilWarning('notifier/helm', 'is empty');
  await untilWarning('release/helm', 'is empty');
});

test('the API server stores the empty string for a label of an ImageLoader', async () => {
  const selector = { matchLabels: { ring: null } };
  const spec = { images: ['game:1'], podSelector: selector, nodeSelector: selector };
  const loader = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'ImageLoader', metadata: { name: 'a' }, spec };
  const stored = JSON.parse(await cluster.exec('kubectl', ['create', '--dry-run=server', '-ojson', '-f-'], loader));
  expect([stored.spec.podSelector.matchLabels, stored.spec.nodeSelector.matchLabels]).toEqual([
    { ring: '' },
    { ring: '' },
  ]);
});
