/** Tests how `recordRevision` creates, renumbers, adopts, deletes and validates revisions on a real API server. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { controllerRevisions, gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import { recordRevision } from '../../support/fixtures/record-revision.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { type ActivityFixture, makeAttempt, startActivityFixture, withMethods } from './fixture.ts';
import { createPod, createWorkload, makeTemplate, ownerOf, revisionsOf, setImage } from './workloads.ts';

let server: ActivityFixture;
let client: KubernetesClient;

beforeAll(async () => {
  server = await startActivityFixture();
  client = server.ports.client;
});

afterAll(async () => {
  await server?.stop();
});

function record({ metadata }: GameDeployment, stableRevision?: string, ports = server.ports) {
  const key = { kind: 'GameDeployment' as const, namespace: NAMESPACE, name: metadata.name };
  const request = { key, uid: metadata.uid ?? '', stableRevision, fence: { written: {}, gone: [] } };
  return recordRevision(ports, request, makeAttempt());
}

const namesOf = async (app: string) => (await revisionsOf(client, app)).map(({ metadata }) => metadata.name);

describe('revision numbers', () => {
  test('the first template gets revision 1; a second call writes nothing', async () => {
    const workload = await createWorkload(client, 'first');
    const first = await record(workload);
    const [revision] = await revisionsOf(client, 'first');
    expect(revision).toMatchObject({ revision: 1, metadata: { name: first.updateRevision } });
    expect(first).toEqual({
      updateRevision: revision?.metadata.name,
      written: { controllerrevisions: revision?.metadata.resourceVersion },
    });
    expect(await record(workload)).toEqual(first);
    expect(await revisionsOf(client, 'first')).toEqual([revision]);
  });

  test('a new template gets the next number, and a reused template keeps its name and becomes the newest', async () => {
    const workload = await createWorkload(client, 'again');
    const one = await record(workload);
    await setImage(client, workload, 'game:2');
    const two = await record(workload, one.updateRevision);
    expect(await namesOf('again')).toEqual([one.updateRevision, two.updateRevision]);
    await setImage(client, workload, 'game:1');
    expect((await record(workload, one.updateRevision)).updateRevision).toBe(one.updateRevision);
    const revisions = await revisionsOf(client, 'again');
    expect(revisions.map(({ metadata, revision }) => [metadata.name, revision])).toEqual([
      [two.updateRevision, 2],
      [one.updateRevision, 3],
    ]);
  });
});

describe('names', () => {
  test('picks another name after a collision and returns the collision count', async () => {
    const workload = await createWorkload(client, 'taken');
    const { updateRevision } = await record(workload);
    await client.delete(controllerRevisions, { namespace: NAMESPACE, name: updateRevision });
    await client.create(controllerRevisions, {
      apiVersion: 'apps/v1',
      kind: 'ControllerRevision',
      metadata: { namespace: NAMESPACE, name: updateRevision },
      revision: 1,
      data: { spec: {} },
    });
    const second = await record(workload);
    expect(second.updateRevision).not.toBe(updateRevision);
    expect(second.collisionCount).toBe(1);
  });

  test('keeps the name short enough for a label value', async () => {
    const workload = await createWorkload(client, 'l'.repeat(63));
    const { updateRevision } = await record(workload);
    expect(updateRevision.length).toBeLessThanOrEqual(63);
  });
});

describe('history', () => {
  test('keeps live revisions regardless of the limit and deletes the others', async () => {
    const workload = await createWorkload(client, 'history', { revisionHistoryLimit: 0 });
    const names: string[] = [];
    for (const image of ['game:1', 'game:2', 'game:3']) {
      await setImage(client, workload, image);
      const { updateRevision } = await record(workload, names[0]);
      names.push(updateRevision);
      if (image === 'game:2') await createPod(client, workload, 'history-aaaaa', updateRevision);
    }
    // All are live: 1 is the stable revision, a pod uses 2, and 3 is the update revision.
    expect(await namesOf('history')).toEqual(names);
    // Once 3 is the stable revision, 1 is unused.
    await record(workload, names[2]);
    expect(await namesOf('history')).toEqual(names.slice(1));
  });

  const rejections = [
    ['forbidden', 403],
    ['invalid', 422],
    ['unavailable', 500],
  ] as const;
  test.each(rejections)(
    'records the template and a warning if an old revision cannot be deleted: %s',
    async (reason, status) => {
      const app = `kept-${status}`;
      const workload = await createWorkload(client, app, { revisionHistoryLimit: 0 });
      const { updateRevision: first } = await record(workload);
      await setImage(client, workload, 'game:2');
      const error = new ApiError('no deletes today', { reason, status, sent: true });
      const ports = { ...server.ports, client: withMethods(client, { delete: () => Promise.reject(error) }) };
      const { updateRevision } = await record(workload, '', ports);
      expect(await namesOf(app)).toEqual([first, updateRevision]);
      const note = `Revision ${first} cannot be deleted: no deletes today.`;
      expect(server.events).toContainEqual(expect.objectContaining({ type: 'Warning', reason: 'RevisionKept', note }));
    },
  );
});

describe('adoption', () => {
  test('reuses a revision written by the BCS operators without modifying it', async () => {
    const workload = await createWorkload(client, 'theirs');
    const template = {
      $patch: 'replace',
      metadata: { creationTimestamp: null, labels: { app: 'theirs' } },
      spec: { containers: [{ name: 'game', image: 'game:1', resources: {} }] },
    };
    const bcsRevision = await client.create(controllerRevisions, {
      apiVersion: 'apps/v1',
      kind: 'ControllerRevision',
      metadata: {
        namespace: NAMESPACE,
        name: 'theirs-7c5d',
        labels: { app: 'theirs' },
        ownerReferences: [ownerOf(workload)],
      },
      revision: 4,
      data: { spec: { template } },
    });
    expect((await record(workload)).updateRevision).toBe('theirs-7c5d');
    expect(await revisionsOf(client, 'theirs')).toEqual([bcsRevision]);
  });

  test('adopts the orphaned revisions of a deleted workload', async () => {
    const before = await createWorkload(client, 'orphans');
    const { updateRevision } = await record(before);
    const [revision] = await revisionsOf(client, 'orphans');
    await client.delete(gameDeployments, before.metadata);
    await client.delete(controllerRevisions, { namespace: NAMESPACE, name: updateRevision });
    const { uid: _uid, resourceVersion: _version, ownerReferences: _owners, ...metadata } = revision!.metadata;
    await client.create(controllerRevisions, { ...revision!, metadata });
    const after = await createWorkload(client, 'orphans');
    expect((await record(after)).updateRevision).toBe(updateRevision);
    const [adopted] = await revisionsOf(client, 'orphans');
    expect(adopted?.metadata.ownerReferences).toEqual([ownerOf(after)]);
  });
});

describe('dry-run validation', () => {
  test.each([
    [
      'a value that is not allowed',
      { containers: [{ name: 'game', image: 'game:1', imagePullPolicy: 'Sometimes' }] },
      /^The API server rejected spec\.template\.spec\.containers\[0\]\.imagePullPolicy: .*\.$/,
    ],
    [
      'two wrong fields',
      { restartPolicy: 'Never ever', containers: [{ name: 'Game', image: 'game:1' }] },
      /^The API server rejected spec\.template\.spec\..*\(and \d+ more\)\.$/,
    ],
    [
      'a wrong type',
      { containers: [{ name: 'game', image: 'game:1', ports: [{ containerPort: 'http' }] }] },
      /^spec\.template\.spec\.containers\[game\]\.ports\[0\]\.containerPort: must be an integer, not a string\.$/,
    ],
  ])('reports %s with the field path, records the revision and creates no pod', async (name, spec, want) => {
    const app = name.replaceAll(' ', '-');
    const template = { metadata: { labels: { app } }, spec };
    const workload = await createWorkload(client, app, { template });
    const { invalid, updateRevision } = await record(workload);
    expect(invalid).toMatch(want);
    expect(await namesOf(app)).toEqual([updateRevision]);
    expect((await client.list(pods, { namespace: NAMESPACE, labelSelector: `app=${app}` })).items).toEqual([]);
  });

  test('accepts a valid template and creates no pod', async () => {
    const workload = await createWorkload(client, 'good', { template: makeTemplate('good', 'game:1') });
    expect(await record(workload)).not.toHaveProperty('invalid');
    expect((await client.list(pods, { namespace: NAMESPACE, labelSelector: 'app=good' })).items).toEqual([]);
  });
});

test('records nothing if the workload is missing or has a different uid', async () => {
  const workload = await createWorkload(client, 'other');
  const foreign = { ...workload, metadata: { ...workload.metadata, uid: 'another' } };
  expect(await record(foreign)).toEqual({ updateRevision: '', written: {} });
  expect(await record({ ...workload, metadata: { ...workload.metadata, name: 'nobody' } })).toMatchObject({
    updateRevision: '',
  });
  expect(await revisionsOf(client, 'other')).toEqual([]);
});
