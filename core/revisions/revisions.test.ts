import { describe, expect, it } from 'vitest';
import type { ControllerRevision, PodTemplateSpec } from '../../crds/kubernetes.ts';
import {
  findEqualRevision,
  getReferencedRevisionNames,
  getTerminatingRevisionBlocker,
  isRecorded,
  newControllerRevision,
  nextRevisionNumber,
  oldestLiveRevision,
  type RecordedRevision,
  revisionName,
  revisionsToDelete,
  templateOf,
  toRevisions,
} from './revisions.ts';

const template = (image: string): PodTemplateSpec => ({
  metadata: { labels: { app: 'lobby' } },
  spec: { containers: [{ name: 'game', image }] },
});

const object = (
  name: string,
  revision: number,
  data: unknown,
  metadata: Partial<ControllerRevision['metadata']> = {},
) =>
  ({
    metadata: { name, creationTimestamp: '2026-01-01T00:00:00Z', ...metadata },
    revision,
    data,
  }) as ControllerRevision;

const recorded = (
  name: string,
  number: number,
  image: string,
  createdAt = '2026-01-01T00:00:00Z',
): RecordedRevision => ({
  name,
  number,
  template: template(image),
  createdAt,
});

/** Returns the revision as deleted but held by a finalizer. */
const terminating = (revision: RecordedRevision): RecordedRevision => ({
  ...revision,
  terminating: { finalizers: ['example.com/backup'] },
});

const NO_NAMES: ReadonlySet<string> = new Set();

const buildRevisions = (list: number[]): RecordedRevision[] =>
  list.map((number) => recorded(`r${number}`, number, `game:${number}`));

/** The encoding of a BCS operator: all non-pointer struct fields, a patch directive and a null creationTimestamp. */
const bcsEncoding = {
  spec: {
    template: {
      $patch: 'replace',
      metadata: { creationTimestamp: null, labels: { app: 'lobby' } },
      spec: { containers: [{ name: 'game', image: 'game:1', resources: {} }] },
    },
  },
};

describe('templateOf', () => {
  it('reads the Holdfast encoding', () => {
    expect(templateOf(object('a', 1, { spec: { template: template('game:1') } }))).toEqual(template('game:1'));
  });

  it('reads the BCS encoding as an object or a string, and drops the patch directive', () => {
    const { $patch: _, ...rest } = bcsEncoding.spec.template;
    expect(templateOf(object('a', 1, bcsEncoding))).toEqual(rest);
    expect(templateOf(object('a', 1, JSON.stringify(bcsEncoding)))).toEqual(rest);
  });

  it.each([[undefined], [null], ['{'], [{ spec: {} }], [{ spec: { template: { spec: {} } } }]])(
    'returns null for data without a template: %j',
    (data) => {
      expect(templateOf(object('a', 1, data))).toBeNull();
      expect(toRevisions([object('a', 1, data)])).toEqual([]);
    },
  );
});

describe('findEqualRevision', () => {
  it('matches a BCS revision to the template it was created from', () => {
    const [adopted] = toRevisions([object('lobby-abc', 3, bcsEncoding)]);
    expect(findEqualRevision([adopted!], template('game:1'), NO_NAMES, undefined)).toBe(adopted);
  });

  it.each([
    ['finds the newest revision', [1, 2, 3], 'game:3', 'r3'],
    ['finds an older revision', [1, 2, 3], 'game:1', 'r1'],
    ['finds nothing for a new template', [1, 2, 3], 'game:4', undefined],
    ['finds nothing in an empty history', [], 'game:1', undefined],
  ])('%s', (_name, list, image, want) => {
    expect(findEqualRevision(buildRevisions(list), template(image), NO_NAMES, undefined)?.name).toBe(want);
  });

  it('prefers the earliest created of several equal revisions, regardless of their numbers', () => {
    const old = recorded('old', 4, 'game:1', '2026-01-01T00:00:00Z');
    const young = recorded('young', 2, 'game:1', '2026-01-02T00:00:00Z');
    const revisions = [young, recorded('x', 5, 'game:2'), old];
    expect(findEqualRevision(revisions, template('game:1'), NO_NAMES, undefined)).toBe(old);
  });

  it('prefers the newest revision to an equal older one, so that no pod is updated', () => {
    const newest = recorded('b', 2, 'game:1', '2026-01-02T00:00:00Z');
    expect(findEqualRevision([recorded('a', 1, 'game:1'), newest], template('game:1'), NO_NAMES, undefined)).toBe(
      newest,
    );
  });
});

describe('a revision that is being deleted', () => {
  const kept = new Set(['r1']);
  const [one, two, three] = buildRevisions([1, 2, 3]) as [RecordedRevision, RecordedRevision, RecordedRevision];

  it('is detected by its deletionTimestamp and lists its finalizers', () => {
    const metadata = { deletionTimestamp: '2026-01-02T00:00:00Z', finalizers: ['example.com/backup'] };
    const [read] = toRevisions([object('a', 1, { spec: { template: template('game:1') } }, metadata)]);
    expect(read?.terminating).toEqual({ finalizers: ['example.com/backup'] });
  });

  it.each<[string, RecordedRevision[], ReadonlySet<string>, string | undefined]>([
    ['matches its template if the workload references it', [terminating(one), two], kept, 'r1'],
    ['does not match if the workload does not reference it', [terminating(one), two], NO_NAMES, undefined],
    ['loses to an equal revision that is not being deleted', [terminating(one), recorded('x', 2, 'game:1')], kept, 'x'],
  ])('%s', (_name, revisions, referenced, want) => {
    expect(findEqualRevision(revisions, template('game:1'), referenced, undefined)?.name).toBe(want);
  });

  it.each<[string, RecordedRevision[], RecordedRevision, boolean]>([
    ['counts as recorded, since it cannot be renumbered', [terminating(one), two], terminating(one), true],
    ['is ignored when finding the newest revision', [one, two, terminating(three)], two, true],
    ['does not exempt an older revision from renumbering', [one, two, terminating(three)], one, false],
  ])('%s', (_name, revisions, revision, want) => {
    expect(isRecorded(revisions, revision)).toBe(want);
  });

  it('blocks updates to it, unless it is the stable revision', () => {
    expect(getTerminatingRevisionBlocker(two, 'r1')).toBeNull();
    expect(getTerminatingRevisionBlocker(terminating(two), 'r2')).toBeNull();
    expect(getTerminatingRevisionBlocker(terminating(two), 'r1')?.message).toBe(
      'Revision r2 is being deleted and held by example.com/backup: no more pods move to it until it is gone and recorded again.',
    );
    expect(getTerminatingRevisionBlocker({ ...two, terminating: { finalizers: [] } }, 'r1')?.message).toMatch(
      / being deleted: no more /,
    );
  });

  it('is referenced if it is in the status or is the stable revision', () => {
    const status = { currentRevision: 'a', updateRevision: 'b', canary: { revision: 'a' } };
    expect(getReferencedRevisionNames(status, 'c')).toEqual(new Set(['a', 'b', 'c']));
    expect(getReferencedRevisionNames(undefined)).toEqual(new Set());
  });
});

describe('revision numbers', () => {
  it.each([
    ['the newest revision', 'r3', true],
    ['an older revision, which needs renumbering', 'r1', false],
    ['none', '', false],
  ])('isRecorded for %s', (_name, name, want) => {
    const revisions = buildRevisions([1, 2, 3]);
    expect(isRecorded(revisions, revisions.find((revision) => revision.name === name) ?? null)).toBe(want);
  });

  it('the next number is the highest number plus one', () => {
    expect(nextRevisionNumber([])).toBe(1);
    expect(nextRevisionNumber([{ revision: 7 }, { revision: 2 }])).toBe(8);
  });

  it('the oldest live revision is the lowest-numbered one that pods run', () => {
    expect(oldestLiveRevision(buildRevisions([3, 2, 1]), new Set(['r2', 'r1']))?.name).toBe('r1');
    expect(oldestLiveRevision(buildRevisions([1]), new Set())).toBeUndefined();
  });

  it.each([
    ['prunes r1 of 3 revisions with limit 1 and r2 live', [1, 2, 3], ['r2'], 1, ['r1']],
    [
      'prunes r4 of 7 revisions with limit 2 and r1, r2, r3 and r6 live',
      [7, 6, 5, 4, 3, 2, 1],
      ['r1', 'r2', 'r3', 'r6'],
      2,
      ['r4'],
    ],
    ['keeps only live revisions with limit 0', [1, 2, 3], ['r3'], 0, ['r1', 'r2']],
    ['prunes nothing below the limit', [1, 2], ['r2'], 10, []],
  ])('%s', (_name, list, live, limit, want) => {
    const all = list.map((number) => object(`r${number}`, number, { spec: { template: template(`game:${number}`) } }));
    expect(revisionsToDelete(all, new Set(live), limit, () => false).map(({ metadata }) => metadata.name)).toEqual(
      want,
    );
  });
});

describe('the name of a revision', () => {
  it('is the workload name and a hash', () => {
    expect(revisionName('lobby', template('game:1'), 0)).toMatch(/^lobby-[b-z2-9]{1,7}$/);
  });

  it('does not depend on how the same template is written', () => {
    const written = { ...template('game:1'), spec: { ...template('game:1').spec, restartPolicy: 'Always' } };
    expect(revisionName('lobby', written, 0)).toBe(revisionName('lobby', template('game:1'), 0));
  });

  it('changes with each collision', () => {
    const names = [0, 1, 2].map((collisions) => revisionName('lobby', template('game:1'), collisions));
    expect(new Set(names).size).toBe(3);
  });

  it.each([['a'.repeat(200)], [`${'a'.repeat(54)}-.-${'b'.repeat(40)}`]])('fits a label value: %s', (workload) => {
    const name = revisionName(workload, template('game:1'), 0);
    expect(name.length).toBeLessThanOrEqual(63);
    expect(name).toMatch(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/);
  });

  it('differs for two long workload names with a common prefix', () => {
    const [one, two] = ['x', 'y'].map((end) => revisionName(`${'a'.repeat(80)}${end}`, template('game:1'), 0));
    expect(one).not.toBe(two);
  });
});

describe('a new ControllerRevision', () => {
  const workload = {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'GameDeployment',
    metadata: {
      namespace: 'games',
      name: 'lobby',
      uid: 'u1',
      annotations: {
        'kubernetes.io/change-cause': 'new map',
        'kubectl.kubernetes.io/last-applied-configuration': '{}',
        'holdfast.dev/resume': 'x/1',
      },
    },
    spec: { template: template('game:1') },
  };

  it('is found by the selector, owned by the workload, and reads back as the template', () => {
    const revision = newControllerRevision(workload, 4, 'lobby-bc2');
    expect(revision.metadata.labels).toMatchObject({ app: 'lobby' });
    expect(revision.metadata).toMatchObject({ name: 'lobby-bc2', labels: { 'controller.kubernetes.io/hash': 'bc2' } });
    expect(revision.metadata.ownerReferences).toMatchObject([{ kind: 'GameDeployment', uid: 'u1', controller: true }]);
    expect(revision.metadata.annotations).toEqual({
      'kubernetes.io/change-cause': 'new map',
      'holdfast.dev/kind': 'GameDeployment',
    });
    expect(templateOf(revision)).toEqual(template('game:1'));
    expect(revision.data).toMatchObject({ spec: { template: { $patch: 'replace' } } });
    const keys = Object.keys((revision.data as { spec: { template: object } }).spec.template);
    expect(keys).toEqual([...keys].sort());
    expect(revision.revision).toBe(4);
  });
});
