import { describe, expect, it } from 'vitest';
import { PAUSED_AT_ANNOTATION } from '../../core/well-known-keys.ts';
import type { PauseWrite } from '../../core/workload/spec-pause.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { apiError, type Fault } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { WritePausedResult } from './types.ts';
import { writePaused } from './write-paused.ts';

useTestClock('skipping');

const MARK = 'r2/1/1000';

class PauseFixture extends PodActivityFixture {
  get live(): GameDeployment {
    return this.cluster.all<GameDeployment>('gamedeployments')[0]!;
  }

  /** The `paused` field and the paused-at annotation. */
  get pauseState(): [boolean | undefined, string | undefined] {
    const { metadata, spec } = this.live;
    return [spec.updateStrategy?.paused, metadata.annotations?.[PAUSED_AT_ANNOTATION]];
  }

  /** Simulates a write by another client. Pass a new generation for a spec edit. */
  edit(paused: boolean, mark?: string, generation = this.live.metadata.generation): void {
    const { metadata, spec, ...rest } = this.live;
    const annotations = mark === undefined ? undefined : { [PAUSED_AT_ANNOTATION]: mark };
    this.cluster.put('gamedeployments', {
      ...rest,
      metadata: { ...metadata, annotations, generation },
      spec: { ...spec, updateStrategy: { ...spec.updateStrategy, paused } },
    } as GameDeployment);
  }

  write(act: PauseWrite['act'], mark = MARK, uid = this.live.metadata.uid ?? ''): Promise<WritePausedResult> {
    const { generation = 0 } = this.workload.metadata;
    return writePaused(this.ports, { key: KEY, uid, generation, write: { act, mark } }, anAttempt());
  }

  get writes(): number {
    return this.cluster.requests.filter((request) => request.startsWith('patch')).length;
  }
}

const failing = (fault: Partial<Fault> & Pick<Fault, 'error'>): PauseFixture => {
  const fixture = new PauseFixture();
  fixture.cluster.fail({ verb: 'patch', plural: 'gamedeployments', ...fault });
  return fixture;
};

describe('setting paused', () => {
  it('writes the field and the annotation in one patch and returns the new state', async () => {
    const fixture = new PauseFixture();
    const result = await fixture.write('set');
    expect(fixture.pauseState).toEqual([true, MARK]);
    const { resourceVersion } = fixture.live.metadata;
    expect(result).toEqual({ pausedAt: MARK, written: { gamedeployments: resourceVersion } });
  });

  it('does not write again if the first response was lost', async () => {
    const fixture = failing({ error: apiError('network'), commits: true });
    await expect(fixture.write('set')).rejects.toThrow();
    fixture.edit(false, MARK);
    expect(await fixture.write('set')).toMatchObject({ pausedAt: MARK });
    expect(fixture.pauseState).toEqual([false, MARK]);
  });

  it('skips a spec with another generation', async () => {
    const fixture = new PauseFixture();
    fixture.edit(false, undefined, 99);
    expect(await fixture.write('set')).toEqual({ written: expect.anything() });
    expect(fixture.pauseState).toEqual([false, undefined]);
  });

  it('does not overwrite a concurrent edit', async () => {
    const before = () => fixture.edit(false, undefined, 99);
    const fixture = failing({ error: apiError('network'), commits: true, before });
    expect(await fixture.write('set')).toEqual({ written: expect.anything() });
    expect([fixture.pauseState, fixture.writes]).toEqual([[false, undefined], 1]);
  });

  it('skips a workload with another UID', async () => {
    const fixture = new PauseFixture();
    expect(await fixture.write('set', MARK, 'another')).toEqual({ written: {} });
    expect(fixture.writes).toBe(0);
  });

  it('returns the message of a rejection', async () => {
    const { refused } = await failing({ error: apiError('invalid', 'denied by a policy') }).write('set');
    expect(refused).toBe('spec.updateStrategy.paused could not be set to true: denied by a policy.');
  });

  it('throws so that Temporal retries if the API server is unavailable', async () => {
    await expect(failing({ error: apiError('unavailable') }).write('set')).rejects.toThrow('unavailable');
  });
});

describe('clearing paused', () => {
  it('also removes the annotation', async () => {
    const fixture = new PauseFixture();
    fixture.edit(true, MARK);
    expect(await fixture.write('take-back')).toEqual({ written: expect.anything() });
    expect(fixture.pauseState).toEqual([false, undefined]);
  });

  it.each<[string, boolean, string | undefined]>([
    ['a value that the user set', true, undefined],
    ['a value written for another pause', true, 'r2/3/9000'],
  ])('keeps %s', async (_title, paused, mark) => {
    const fixture = new PauseFixture();
    fixture.edit(paused, mark);
    await fixture.write('take-back');
    expect([fixture.pauseState, fixture.writes]).toEqual([[paused, mark], 0]);
  });

  it('skips a spec with another generation, because the user may have resumed and paused again', async () => {
    for (const paused of [true, false]) {
      const fixture = new PauseFixture();
      fixture.edit(paused, MARK, 99);
      expect(await fixture.write('take-back')).toMatchObject({ pausedAt: MARK });
      expect([fixture.pauseState, fixture.writes]).toEqual([[paused, MARK], 0]);
    }
  });

  const managedFieldsEntry = (manager: string, field = 'paused', more = {}) => ({
    ...{ manager, operation: 'Update', fieldsType: 'FieldsV1', ...more },
    fieldsV1: { 'f:spec': { 'f:updateStrategy': { '.': {}, [`f:${field}`]: {} } } },
  });
  it.each<[string, object[], boolean]>([
    [
      'removes only the annotation if another manager has since set the field',
      [managedFieldsEntry('kubectl-patch')],
      true,
    ],
    [
      'clears the field if another manager shares its ownership',
      [managedFieldsEntry('argocd-controller'), managedFieldsEntry('holdfast')],
      false,
    ],
    [
      'clears the field if another manager owns a different field',
      [managedFieldsEntry('kubectl-patch', 'type'), managedFieldsEntry('holdfast')],
      false,
    ],
    ['clears the field if managedFields is empty', [], false],
  ])('%s', async (_title, managedFields, stays) => {
    const fixture = new PauseFixture();
    fixture.edit(true, MARK);
    const { metadata } = fixture.live;
    fixture.cluster.put('gamedeployments', {
      ...fixture.live,
      metadata: { ...metadata, managedFields },
    } as GameDeployment);
    expect(await fixture.write('take-back')).toEqual({ written: expect.anything() });
    expect(fixture.pauseState).toEqual([stays, undefined]);
  });

  it('forget removes only the annotation, in any generation', async () => {
    const fixture = new PauseFixture();
    fixture.edit(false, MARK, 99);
    await fixture.write('forget');
    expect(fixture.pauseState).toEqual([false, undefined]);
  });

  it('forget keeps paused: true', async () => {
    const fixture = new PauseFixture();
    fixture.edit(true, MARK);
    await fixture.write('forget');
    expect(fixture.pauseState).toEqual([true, undefined]);
  });
});
