/** Resuming a HookRun after a lost attempt, and concurrent changes by users or other workers. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { HookRunStatus } from '../../crds/hook-run.ts';
import { eventually } from '../../test/support/eventually.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';

useTestClock('ticking');

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
});
afterEach(() => fixture.close());

describe('resuming', () => {
  const startedAt = '2026-01-01T00:00:00.000Z';
  const failedTwice: HookRunStatus = {
    phase: 'Running',
    startedAt,
    metricResults: [
      {
        name: 'm',
        phase: 'Running',
        count: 2,
        failed: 2,
        measurements: [{ phase: 'Failed', startedAt, finishedAt: startedAt }],
      },
    ],
  };
  const counted = { interval: '100ms', count: 3, failureLimit: 2 };

  it('resumes from the stored status', async () => {
    fixture.responses = ['12'];
    fixture.given([counted], { status: failedTwice });
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Failed' } });
    expect(fixture.requestCount).toBe(1);
  });

  it('resumes from the last heartbeat if it is ahead of the stored status', async () => {
    fixture.responses = ['12'];
    fixture.given([counted], { status: { phase: 'Running', startedAt } });
    fixture.lastHeartbeat = failedTwice;
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Failed' } });
    expect(fixture.requestCount).toBe(1);
  });

  it('writes a result from the last heartbeat without measuring again', async () => {
    fixture.given([{}], { status: { phase: 'Running', startedAt } });
    fixture.lastHeartbeat = {
      phase: 'Successful',
      startedAt,
      metricResults: [{ name: 'm', phase: 'Successful', count: 1, successful: 1 }],
    };
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Successful' } });
    expect([fixture.requestCount, fixture.api.run?.status?.phase]).toEqual([0, 'Successful']);
  });

  it('does not modify a finished run', async () => {
    fixture.given([{}], { status: { phase: 'Failed', message: 'metric m failed' } });
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Failed', message: 'metric m failed' } });
    expect([fixture.requestCount, fixture.api.writes.length, fixture.notes.length]).toEqual([0, 0, 0]);
  });

  it('adopts a more advanced status from another worker', async () => {
    fixture.responses = ['45'];
    fixture.given([{}]);
    fixture.api.beforeWrite = (write) => {
      if (write !== 2 || fixture.api.run?.status?.phase === 'Failed') return;
      fixture.api.change((run) => {
        run.status = { phase: 'Failed', startedAt, message: 'by another worker' };
      });
    };
    expect(await fixture.measure()).toMatchObject({ outcome: { phase: 'Failed', message: 'by another worker' } });
    expect([fixture.phases(), fixture.notes.length]).toEqual([['Running'], 0]);
  });
});

describe('concurrent changes', () => {
  it('detects spec.terminate through a conflict on the next write', async () => {
    fixture.responses = ['12'];
    fixture.useFastClock();
    fixture.given([{ interval: '100ms', successfulLimit: 1 }]);
    fixture.api.beforeWrite = (write) => {
      if (write === 3 && fixture.api.run?.spec.terminate === undefined) {
        fixture.api.change((run) => {
          run.spec.terminate = true;
        });
      }
    };
    expect(await fixture.measure()).toMatchObject({
      outcome: { phase: 'Terminated', message: 'metric m stopped by spec.terminate' },
    });
  });

  it('returns Gone if the run is deleted before or during measurement', async () => {
    expect(await fixture.measure()).toEqual({ state: 'ended', outcome: { phase: 'Gone' } });
    fixture.given([{}]);
    fixture.api.beforeWrite = (write) => {
      if (write === 2) fixture.api.run = undefined;
    };
    expect(await fixture.measure()).toEqual({ state: 'ended', outcome: { phase: 'Gone' } });
  });

  it('reports a recreated run without modifying it', async () => {
    fixture.given([{}]);
    expect(await fixture.measure({ uid: 'u0' })).toEqual({
      state: 'ended',
      outcome: { phase: 'Gone', liveUid: 'u1', occasion: { subject: 'hook at step 1 of `lobby`' } },
    });
    expect(fixture.api.writes).toEqual([]);
  });

  it('saves measurements and throws the abort reason on cancellation', async () => {
    fixture.responses = ['12'];
    fixture.given([{ interval: '5s', successfulLimit: 1 }]);
    const measuring = fixture.measure();
    await eventually(
      'a heartbeat includes the measurement',
      () => fixture.lastHeartbeat?.metricResults?.[0]?.count === 1,
    );
    fixture.abortController.abort(new Error('cancelled'));
    await expect(measuring).rejects.toThrow('cancelled');
    expect(fixture.api.run?.status?.metricResults?.[0]?.count).toBe(1);
  });
});
