import { describe, expect, test } from 'vitest';
import type { Release } from '../../../crds/release/release.ts';
import type { ReleaseStatus } from '../../../crds/release/status.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { MemberHistory } from './member-histories.ts';
import { applyRollback } from './rollback.ts';
import { planRollback } from './rollback-plan.ts';
import { chooseVersion, UNDONE_VERSION_ANNOTATION } from './rollback-version.ts';

const day = (n: number | string) => `2026-03-0${n}T00:00:00Z`;
const past = (version: string, fields = {}) => ({
  version,
  outcome: 'Completed' as const,
  startTime: day(version),
  endTime: day(version),
  ...fields,
});
const record = (fields = {}, member = 'a') => ({
  member,
  revision: 'r2',
  change: 'Forward' as const,
  released: 'r1',
  ...fields,
});
const COMPLETED = { completionTime: day(2), revisions: [record({ released: 'r2', previous: 'r1' })] };
const aRelease = (status: ReleaseStatus = {}, version = status.version ?? '2', undone?: string): Release => ({
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'Release',
  metadata: { name: 'r', annotations: undone ? { [UNDONE_VERSION_ANNOTATION]: undone } : {} },
  spec: { version, stages: [{ name: 'all' }] },
  status: { version: '2', history: [past('1')], revisions: [record()], ...status },
});

describe('the version', () => {
  const returning = {
    version: '1',
    history: [past('1'), past('2')],
    revisions: [{ member: 'a', released: 'r2', previous: 'r1' }],
  };
  const returned = { ...returning, completionTime: day(3), revisions: [record({ revision: 'r1', previous: 'r2' })] };

  test.each([
    ['is unfinished', aRelease({ revisions: [record({ previous: 'r0' })] })],
    ['has completed', aRelease(COMPLETED)],
    ['was just undone', aRelease(COMPLETED, '1', '2')],
    ['is being undone', aRelease(returning, '1', '2')],
    ['was undone together with a new revision', aRelease(returned, '1', '2')],
    [
      'was released again after a rollback',
      aRelease({ history: [past('2'), past('1', { rollback: true })] }, '2', '2'),
    ],
  ])('goes from 2 to 1 if 2 %s', (_, release) => {
    expect(chooseVersion(release, undefined)).toMatchObject({ from: '2', to: '1', revisions: new Map([['a', 'r1']]) });
  });

  test.each([
    ['has not seen version 3', aRelease({}, '3')],
    ['no completed version', aRelease({ history: [past('1', { outcome: 'Aborted' })] })],
    ['1 is a rollback itself', aRelease(returning)],
    ['1 is a rollback itself', aRelease(returned, '1', '2')],
    ['2 is a rollback itself', aRelease({ revisions: [record({ change: 'Back' })] })],
    ['but was rolled back', aRelease({ history: [past('1'), past('3', { outcome: 'Superseded', rollback: true })] })],
    ['records no member', aRelease({ revisions: undefined })],
    ['records no member', aRelease({ ...COMPLETED, revisions: [{ member: 'a', revision: 'r2', released: 'r2' }] })],
  ])('is refused: %s', (message, release) => {
    expect(() => chooseVersion(release, release.spec.version)).toThrow(message);
  });
});

const template = (n: number) => ({ spec: { containers: [{ name: 'game', image: `game:${n}` }] } });
/** It has the revisions r1 and r2, and runs r2. */
const aMember = (name = 'a', { kind = 'GameDeployment', annotations = {}, ...member }: Record<string, unknown> = {}) =>
  ({
    object: { kind, metadata: { name, annotations }, spec: { template: template(2) } },
    member: {
      id: name,
      name,
      uid: name,
      cluster: 'local',
      version: '2',
      template: 'r2',
      stable: 'r2',
      createdAtMs: 0,
      ...member,
    },
    entries: [1, 2].map((n) => ({ name: `${name}-r${n}`, template: template(n), createdAt: day(n), pods: n - 1 })),
  }) as unknown as MemberHistory;
function plan(members: MemberHistory[], status: ReleaseStatus = {}, scope = {}) {
  const release = aRelease(status);
  return planRollback(release, chooseVersion(release, '2'), members, {
    exclude: [],
    isGitOpsSuspended: false,
    ...scope,
  });
}

describe('a member', () => {
  const annotations = { 'argocd.argoproj.io/tracking-id': 'x', 'meta.helm.sh/release-name': 'x' };

  test.each([
    ['revisionHistoryLimit', aMember(), { released: 'r0' }],
    ['is newer than version', aMember(), { released: 'r2', change: undefined }],
    ['no record', aMember('b'), {}],
    ['cannot hold it back', aMember('a', { state: 'Unmanaged' }), {}],
    ['a VM has no revision history', aMember('a', { kind: 'ComputeNode' }), {}],
    ['Flux or Argo CD manages a', aMember('a', { annotations }), {}],
  ])('stops the rollback unless it is excluded: %s', (message, member, fields) => {
    const status = { revisions: [record(fields)] };
    expect(() => plan([member], status)).toThrow(message);
    expect(plan([member], status, { exclude: [member.member.id] }).warnings.at(-1)).toMatch(/^excluded/);
  });

  test('goes back if it is a VM whose spec the user has restored', () => {
    expect(plan([aMember('a', { kind: 'ComputeNode', template: 'r1', state: 'Waiting' })]).members).toMatchObject([
      { pods: 1 },
    ]);
  });

  test('is named if it has another version, is gone or belongs to Helm', () => {
    const status = { revisions: [record(), record({}, 'b')] };
    const { warnings } = plan([aMember('a', { annotations, version: '3' })], status, { isGitOpsSuspended: true });
    expect(warnings.join('\n')).toMatch(/^not at version 2.*: a\ndeleted.*: b\nHelm.*: a$/);
  });

  test('shows a context that leads to the wrong cluster', () => {
    expect(() => plan([])).toThrow('none of the recorded members');
    expect(() => plan([aMember(), aMember('a', { cluster: 'eu' })])).toThrow('the same members');
  });
});

describe('the writes', () => {
  function setUp(changed?: string) {
    const members = [aMember('a'), aMember('admitted'), aMember('mislabeled', { version: '1' })];
    const objects = [aRelease(), ...members.map(({ object }) => object)];
    const written: string[] = [];
    const get = async (_: unknown, { name }: { name: string }) => ({
      ...objects.find(({ metadata }) => metadata.name === name),
      ...(name === changed && { spec: {} }),
    });
    const patch = (type: unknown, ref: { name: string }) => {
      written.push(ref.name);
      return get(type, ref);
    };
    const client = { get, patch } as unknown as KubernetesClient;
    const status = {
      revisions: members.map(({ member }) => record({}, member.id)),
      admitted: [{ member: 'admitted', cluster: 'local', uid: '', generation: 1 }],
    };
    return {
      written,
      done: applyRollback(
        client,
        plan(
          members.map((each) => ({ ...each, client })),
          status,
        ),
      ),
    };
  }

  test('never leave a bad template admissible under the earlier version', async () => {
    const { written, done } = setUp();
    await done;
    expect(written).toEqual(['mislabeled', 'r', 'admitted', 'a']);
  });

  test.each([
    ['r', ['mislabeled']],
    ['admitted', ['mislabeled', 'r', 'a']],
  ])('do not overwrite a concurrent edit of %s', async (changed, want) => {
    const { written, done } = setUp(changed);
    await expect(done).rejects.toThrow(/incomplete.*modified concurrently/s);
    expect(written).toEqual(want);
  });
});
