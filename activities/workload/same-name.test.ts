/** Ownership between a GameStatefulSet and a GameDeployment with the same name and labels. */
import { describe, expect, it } from 'vitest';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { anAttempt, KEY } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, templateOf } from '../../test/support/fixtures/pods.ts';
import { recordRevision } from '../../test/support/fixtures/record-revision.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { observe } from './observe.ts';

const revisionsOf = (fixture: StatefulSetActivityFixture) =>
  fixture.cluster.all<ControllerRevision>('controllerrevisions');

function record(fixture: StatefulSetActivityFixture, kind: 'GameDeployment' | 'GameStatefulSet') {
  const ports = { ...fixture.ports, recorder: { record: () => undefined } };
  const [key, uid] = kind === 'GameDeployment' ? [KEY, fixture.owner.uid] : [STATEFUL_SET_KEY, STATEFUL_SET_UID];
  return recordRevision(ports, { key, uid, fence: { written: {}, gone: [] } }, anAttempt());
}

/** Gives both workloads the same unrecorded template. */
function setNewTemplate(fixture: StatefulSetActivityFixture): void {
  const template = templateOf('game:r3');
  fixture.cluster.put('gamestatefulsets', { ...fixture.statefulSet, spec: { ...fixture.statefulSet.spec, template } });
  fixture.cluster.put('gamedeployments', { ...fixture.workload, spec: { ...fixture.workload.spec, template } });
}

describe('revisions', () => {
  it('records equal templates separately, and dry-runs the GameStatefulSet with its highest ordinal', async () => {
    const fixture = new StatefulSetActivityFixture();
    setNewTemplate(fixture);
    const names = [await record(fixture, 'GameDeployment'), await record(fixture, 'GameStatefulSet')];
    expect(names.map(({ collisionCount = 0 }) => collisionCount)).toEqual([0, 1]);
    const kinds = names.map(({ updateRevision }) => {
      const { metadata } = revisionsOf(fixture).find((revision) => revision.metadata.name === updateRevision)!;
      return metadata.ownerReferences?.[0]?.kind;
    });
    expect(kinds).toEqual(['GameDeployment', 'GameStatefulSet']);
    expect(fixture.cluster.requests).toContain('create pods lobby-1');
  });

  it.each([
    ['skips an orphan created for the other kind', { 'holdfast.dev/kind': 'GameDeployment' }, false],
    ['adopts an orphan created for this kind', { 'holdfast.dev/kind': 'GameStatefulSet' }, true],
    ['adopts an orphan from a BCS operator, which has no kind annotation', {}, true],
  ])('%s', async (_title, annotations, want) => {
    const fixture = new StatefulSetActivityFixture();
    const [original] = revisionsOf(fixture);
    const metadata = { ...original!.metadata, name: 'left-behind', uid: 'uid-left', annotations, ownerReferences: [] };
    fixture.cluster.put('controllerrevisions', { ...original!, metadata });
    await record(fixture, 'GameStatefulSet');
    const after = revisionsOf(fixture).find((revision) => revision.metadata.name === 'left-behind');
    expect(after?.metadata.ownerReferences?.some(({ uid }) => uid === STATEFUL_SET_UID)).toBe(want);
  });
});

it('assigns pods by their controller reference', async () => {
  const fixture = new StatefulSetActivityFixture();
  fixture.adopt(aPod('r2', 'lobby-0').build());
  const request = {
    ...fixture.observeRequest(),
    key: STATEFUL_SET_KEY,
    uid: STATEFUL_SET_UID,
    context: fixture.statefulSetContext(),
  };
  const { counts } = await observe(fixture.ports, request, anAttempt());
  expect(counts.replicas).toBe(0);
});
