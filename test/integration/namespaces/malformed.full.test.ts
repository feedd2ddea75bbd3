/** The controller scans all namespaces at once, so an error on one team's object would stop that work for all teams. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as keys from '../../../core/well-known-keys.ts';
import * as api from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { metricsAddressOf } from '../../../tools/devstack/operator.ts';
import { run } from '../../../tools/devstack/run.ts';
import { Random } from '../../model/random.ts';
import { ROOT } from '../../support/commands.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { useOperator } from '../../support/operator.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';

const flags = ['--deployments=opt-in'];
const cluster = useOperator(
  { nodes: 2, prepare: async () => ({ install: flags, controller: flags }) },
  'gamedeployments',
);

const VALUES = ['', 'x', '-1', '1e999', 'null', 'true', '{', '{}', '[]', '[null]', '[{}]', '[[]]', '{"a":null}', '"x"'];
const LABEL_VALUES = ['', 'x', '0', 'true', 'free', 'claimed', 'occupied', 'constructor'];
const ROUNDS = 4;

/** Each label and annotation that the source names. */
async function listKeys(): Promise<string[]> {
  const pattern = String.raw`[a-z.]*(holdfast\.dev|tencent\.com|agones\.dev)/[A-Za-z0-9_.-]*[a-z]`;
  const found = await run('git', ['grep', '-hoE', pattern, '--', 'core', 'crds', ':!*.test.ts'], { cwd: ROOT });
  const named = Object.entries({ ...keys, ...api }).filter(([name]) => /_(LABEL|ANNOTATION)$/.test(name));
  const all = new Set([...found.trim().split('\n'), ...named.map(([, value]) => String(value))]);
  // The API server validates its own.
  return [...all].filter((key) => !key.includes('kubernetes.io/'));
}

test("malformed labels and annotations of one team's objects cause no unexpected error", async () => {
  const [random, all, { cluster: client }] = [new Random(1), await listKeys(), cluster];
  const some = (values: string[]) =>
    Object.fromEntries(all.filter(() => random.chance(0.4)).map((key) => [key, random.pick(values)!]));
  const ports = { hostPorts: [{ name: 'game', from: 7000, to: 7999 }] };
  const container = { ports: [{ name: 'game', containerPort: 7000 }] };
  await cluster.apply(gameDeployment('match', { replicas: 1, fleet: { maxPods: 500 }, ...ports, container }));
  await cluster.waitFor('gamedeployment/match', 'Ready');
  const [original]: Pod[] = (await cluster.get('pods')).items;

  const refused: string[] = [];
  for (const [index, value] of Array.from({ length: ROUNDS }, () => VALUES)
    .flat()
    .entries()) {
    const name = `odd-${index}`;
    const own = original!.metadata;
    const labels = { ...some(LABEL_VALUES), app: 'match', [keys.REVISION_LABEL]: own.labels![keys.REVISION_LABEL]! };
    const metadata = { namespace: 'default', name, labels, annotations: some([value]) };
    const ownerReferences = index % 3 === 0 ? undefined : own.ownerReferences;
    const spec = { nodeName: original!.spec.nodeName, containers: [{ name: 'game', image: 'game:1' }] };
    const objects = [
      [types.pods, { metadata: { ...metadata, ownerReferences }, spec }],
      [types.configMaps, { metadata }],
      [types.services, { metadata, spec: { clusterIP: 'None' } }],
      [types.deployments, { ...aDeployment(name, 'web:1', { replicas: 0 }), metadata }],
      [types.gameDeployments, { ...gameDeployment(name, { replicas: 0 }), metadata }],
    ] as [types.ResourceType, never][];
    for (const [type, object] of objects)
      await client.create(type, object).catch((error) => refused.push(`${type.kind}: ${error.message}`));
  }
  expect(refused.filter((problem) => problem.startsWith('Pod'))).toEqual([]);

  await cluster.kubectl('create', 'namespace', 'other');
  for (const image of ['game:1', 'game:2']) {
    await cluster.exec('kubectl', ['apply', '-n', 'other', '-f', '-'], gameDeployment('lobby', { image }));
    await cluster.holdfast('status', 'gamedeployment/lobby', '-n', 'other', '--timeout=10m');
    expect(await readMetrics(cluster.stack, metricsAddressOf(cluster.controller))).toContain('holdfast_');
    expect(await cluster.holdfast('get', '--all-namespaces')).toContain('lobby');
    // A new leader scans every object.
    if (image === 'game:1') await cluster.controller.restart();
  }
  const log = readFileSync(cluster.controller.spec.logPath, 'utf8').split('\n');
  const unexpected =
    /TypeError|SyntaxError|RangeError|Cannot read|is not a function|is not iterable|failed to process a watch|handler failed/;
  expect(log.filter((line) => unexpected.test(line)).slice(0, 10)).toEqual([]);
});
