/** The job provider against a fake API server. test/integration/hooks uses a real one. */
import { afterAll, describe, expect, it } from 'vitest';
import type { JobProvider } from '../../../crds/provider.ts';
import { ApiError, type ApiErrorReason } from '../../../kubernetes/errors.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { measureJob } from './job.ts';
import type { ProviderPorts } from './types.ts';

const fixture = new ProviderFixture();
afterAll(() => fixture.close());

const fail = (reason: ApiErrorReason, status: number) => async () => {
  throw new ApiError(`no: ${reason}`, { reason, status, sent: true });
};
const provider: JobProvider = { spec: { template: { spec: { containers: [{ name: 'c', image: 'i' }] } } } };

function measure(client: Partial<ProviderPorts['client']>, job = provider) {
  const context = fixture.context();
  return measureJob(job, { ...context, ports: { ...context.ports, client: client as ProviderPorts['client'] } });
}

describe('API errors', () => {
  const absent = fail('notFound', 404);
  const owned = { metadata: { name: 'run-1', annotations: {}, ownerReferences: [{ uid: 'u1' }] }, spec: {} };
  const held = { ...owned, metadata: { ...owned.metadata, annotations: { 'holdfast.dev/held': 'true' } } };

  it.each<[string, Partial<ProviderPorts['client']>, string]>([
    ['get times out', { get: fail('timeout', 504) }, 'is waiting for the API server: no: timeout'],
    [
      'create returns 500 because a webhook is down',
      { get: absent, create: fail('unavailable', 500) },
      'is waiting for its Job to be created: no: unavailable',
    ],
    [
      'unsuspend is throttled',
      { get: (async () => held) as never, patch: fail('tooManyRequests', 429) },
      'is waiting for the status of Job run-1: no: tooManyRequests',
    ],
  ])('stays pending and reports the reason if %s', async (_title, client, pending) => {
    expect(await measure(client)).toMatchObject({ pending, againInMs: expect.any(Number) });
  });

  it('reports a rejected create as an Error', async () => {
    const problem = await catchProviderError(measure({ get: absent, create: fail('forbidden', 403) }));
    expect(problem).toBe('provider.job: the Job may not be created or read: no: forbidden');
  });

  it.each([
    [{ name: 'setup' }, 'initContainers: must be a list, not a map; begin each item with "- "'],
    [[null], 'initContainers[0]: is empty; remove its "-"'],
    [[{ name: 'setup', args: [1] }], 'initContainers[setup].args[0]: must be a string, not a number; quote the value'],
  ])('names the wrong type in the init containers %j', async (initContainers, message) => {
    const job = { spec: { template: { spec: { ...provider.spec.template.spec, initContainers } } } } as JobProvider;
    const problem = await catchProviderError(measure({ get: absent, create: fail('badRequest', 400) }, job));
    expect(problem).toBe(`provider.job: spec.template.spec.${message}`);
  });
});

describe('Job history of a polling metric', () => {
  const notFound = () => new ApiError('absent', { reason: 'notFound', status: 404, sent: true });

  /** A fake API server that stores Jobs by name. */
  class FakeJobApi {
    readonly byName = new Map<string, { metadata: Record<string, unknown> }>();
    readonly deleted: unknown[] = [];
    readonly names: string[] = [];
    failing: ApiErrorReason | undefined;

    async make(count: number): Promise<void> {
      for (let number = 1; number <= count; number += 1) await this.measure(number);
    }

    measure(number: number) {
      const { ports, ...context } = fixture.context({}, { number });
      return measureJob(provider, { ...context, ports: { ...ports, client: this.#client } });
    }

    /** Returns the numbers of the measurements whose Jobs still exist. */
    left = () => this.names.flatMap((name, index) => (this.byName.has(name) ? [index + 1] : []));

    readonly #client = {
      get: async (_type: unknown, { name }: { name: string }) => {
        const job = this.byName.get(name);
        if (job === undefined) throw notFound();
        return job;
      },
      create: async (_type: unknown, job: { metadata: { name: string } }) => {
        const created = { ...job, metadata: { ...job.metadata, uid: `uid-${this.names.length + 1}` } };
        this.byName.set(job.metadata.name, created);
        this.names.push(job.metadata.name);
        return created;
      },
      list: async () => ({ items: [] }),
      patch: async (_type: unknown, { name }: { name: string }) => this.byName.get(name),
      delete: async (_type: unknown, { name }: { name: string }, options: object) => {
        if (this.failing !== undefined) await fail(this.failing, 500)();
        this.deleted.push(options);
        this.byName.delete(name);
      },
    } as unknown as ProviderPorts['client'];
  }

  it('keeps the Jobs of the last ten measurements and deletes older ones by UID', async () => {
    const jobs = new FakeJobApi();
    await jobs.make(14);
    expect(jobs.left()).toEqual([4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
    expect(jobs.deleted).toMatchObject(['uid-1', 'uid-2', 'uid-3'].map((uid) => ({ uid })));
  });

  it('keeps measuring if a delete fails, and retries with the next measurement', async () => {
    const jobs = new FakeJobApi();
    await jobs.make(11);
    jobs.failing = 'unavailable';
    for (const number of [12, 13]) expect(await jobs.measure(number)).toMatchObject({ pending: expect.any(String) });
    jobs.failing = undefined;
    await jobs.measure(14);
    expect(jobs.left()[0]).toBe(4);
  });

  it('does not delete a Job with another owner', async () => {
    const jobs = new FakeJobApi();
    await jobs.make(11);
    Object.assign(jobs.byName.get(jobs.names[0]!)!.metadata, { ownerReferences: [{ uid: 'another' }] });
    await jobs.measure(12);
    expect([jobs.deleted, jobs.left()[0]]).toEqual([[], 1]);
  });
});
