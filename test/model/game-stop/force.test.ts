/** A person ends a wait. The hook still gets its last attempt, unless that person skips it too. */
import { describe, expect, it } from 'vitest';
import { buildClaimPatch, isOffered } from '../../../core/claims/claim.ts';
import { ALLOW_REMOVAL_ANNOTATION } from '../../../core/pods/stop-commands.ts';
import type { AdmissionResponse } from '../../../workers/admission/plugin.ts';
import type { Draw } from './draw.ts';
import { findBrokenPromises } from './promises.ts';
import { freeze, Script, start } from './script.ts';

const count = ({ world }: Script, ending: string): number => world.trace.filter((line) => line.endsWith(ending)).length;

/** Repeats the eviction of the first pod for that long. Returns the last answer. */
async function drain({ world, holdfast, pod }: Script, seconds: number): Promise<AdmissionResponse> {
  const endMs = world.api.nowMs + seconds * 1000;
  for (;;) {
    const response = await holdfast.evict(pod);
    if (response.allowed || endMs <= world.api.nowMs) return response;
    world.tick();
    await holdfast.step();
  }
}

/** Forces the first pod's eviction, which must keep every promise. Returns its warning. */
async function force(script: Script, seconds = 20): Promise<string | undefined> {
  const { world, holdfast, pod } = script;
  world.annotate(pod, 'force');
  holdfast.removals.onAdmitted = () =>
    expect(findBrokenPromises(world, { pod: script.pod, cause: 'eviction' })).toEqual([]);
  const response = await drain(script, seconds);
  expect(response).toMatchObject({ allowed: true });
  return response.allowed ? response.warning : undefined;
}

const occupy = async (features: Partial<Draw>, spec?: object): Promise<Script> =>
  await (await start({ sidecar: 'none', ...features }, 1, spec)).occupyAll();

describe('a forced eviction', () => {
  it.each(['all', 'none'] as const)('saves once more, and cuts off the players (counted: %s)', async (players) => {
    const script = await occupy({ preDelete: 'timed', players });
    await script.holdfast.evict(script.pod);
    await script.run(() => script.saves === 1);
    const warning = await force(script);
    expect([script.saves, script.cutOff]).toEqual([2, 1]);
    expect(warning).toEqual(players === 'all' ? expect.stringContaining('cuts off 1 player') : undefined);
  });

  it('goes at once without a hook', async () => {
    await force(await occupy({}), 0);
  });

  it.each(['a drain', 'an update'])("ends the hook's own wait in %s, and saves", async (cause) => {
    const script = await occupy({ preDelete: 'deadline' });
    if (cause === 'a drain') await script.holdfast.evict(script.pod);
    else script.holdfast.target = 'r2';
    await script.run(() => count(script, 'deadline is Failed') > 0);
    await force(script, 8);
    expect([script.saves, script.cutOff, count(script, 'deadline is Failed')]).toEqual([1, 1, 1]);
  });

  it.each([
    ['fails', 'timed', 1],
    ['is missing', 'missing', 0],
  ])('goes with a warning if its hook %s', async (_, templateName, attempts) => {
    const script = await occupy({ preDelete: 'timed' }, { preDeleteUpdateStrategy: { hook: { templateName } } });
    script.world.faults.add('hookFailure');
    await drain(script, 10);
    const failures = count(script, 'save is Failed');
    script.world.annotate(script.pod, 'force');
    const warning = expect.stringContaining('its hook has not passed, because its stop is forced');
    expect(await drain(script, 10)).toMatchObject({ allowed: true, warning });
    expect(count(script, 'save is Failed')).toBe(failures + attempts);
  });

  it('goes if the game answers neither its query nor its hook', async () => {
    const script = await occupy({ preDelete: 'kick' });
    freeze(script, 'r1');
    await force(script, 60);
    expect(count(script, 'kick is Error')).toBeGreaterThan(0);
  });

  it.each<[string, Partial<Draw>, number]>([
    ['an update, and then runs its own', { preUpdate: 'kick', preDelete: 'kick' }, 2],
    ['an update, although it has none of its own', { preUpdate: 'kick', gate: 'grace' }, 1],
  ])('waits for the save of %s', async (_, features, saves) => {
    const script = await occupy({ ...features, steps: 'blocking' });
    script.world.blocksInSave = () => true;
    script.holdfast.target = 'r2';
    await script.run(() => count(script, 'blocks the game') > 0);
    await force(script, 150);
    expect([script.saves, count(script, 'blocks the game')]).toEqual([saves, saves]);
  });

  it('ends a match after the hook', async () => {
    const script = await start({ kind: 'fleet', preDelete: 'timed' }, 1, {});
    const { api } = script.world;
    api.update(script.pod, buildClaimPatch(script.pod, 'match', api.nowMs));
    await force(script);
    expect(script.saves).toBe(1);
  });

  it("withdraws a free pod's offer before the hook", async () => {
    const script = await start({ kind: 'fleet', preDelete: 'timed' }, 1, {});
    script.world.annotate(script.pod, 'force');
    expect([(await drain(script, 0)).allowed, isOffered(script.pod)]).toEqual([false, false]);
  });

  it('waits for players again once the annotation is removed', async () => {
    const script = await occupy({ preDelete: 'timed' });
    script.world.annotate(script.pod, 'force');
    await drain(script, 0);
    await script.run(() => script.saves === 1);
    script.world.api.update(script.pod, { metadata: { annotations: { [ALLOW_REMOVAL_ANNOTATION]: null } } });
    expect(await drain(script, 30)).toMatchObject({ allowed: false });
  });

  it('waits for a controller, and names the annotation that does not', async () => {
    const script = await occupy({ preDelete: 'timed' });
    script.world.faults.add('controllerOutage');
    script.world.annotate(script.pod, 'force');
    const message = expect.stringMatching(/To skip the hook: .*allow-removal-without-hook=true$/);
    expect(await drain(script, 300)).toMatchObject({ allowed: false, message });
    script.world.annotate(script.pod, 'skipHook');
    script.world.isAdmissionDown = true;
    expect([(await script.holdfast.evict(script.pod, 'person')).allowed, script.saves]).toEqual([true, 0]);
  });
});

it('the annotation does not let an update cut off the players', async () => {
  const script = await occupy({ preDelete: 'timed', sidecar: 'last' });
  script.world.annotate(script.pod, 'force');
  script.holdfast.target = 'r2';
  await script.run();
  await script.expectToWaitAndFinish();
});

describe('abort and skip', () => {
  it.each<Partial<Draw>>([
    { preDelete: 'timed' },
    { preUpdate: 'timed', gate: 'grace' },
    { preDelete: 'timed', strategy: 'RollingUpdate' },
  ])('save once more before they cut off the players, with %j', async (features) => {
    const script = await new Script(features).updateOccupied('r2');
    await script.send('abortedAtMs');
    await script.send('skippedAtMs');
    expect([script.saves, script.cutOff, script.revisions]).toEqual([2, 2, ['r2']]);
  });

  it("reach the save that follows a hook's own wait", async () => {
    const script = await occupy({ preDelete: 'deadline' });
    script.holdfast.target = 'r2';
    await script.run(() => count(script, 'deadline is Failed') > 0);
    await script.send('abortedAtMs');
    await script.send('skippedAtMs');
    expect([script.saves, script.cutOff, count(script, 'deadline is Failed')]).toEqual([1, 1, 1]);
  });

  it('leave a failure of that save to the person, who need not end the wait again', async () => {
    const script = await new Script({ preDelete: 'timed' }).updateOccupied('r2');
    await script.send('abortedAtMs');
    script.world.faults.add('hookFailure');
    await script.send('skippedAtMs');
    expect([script.cutOff, script.status]).toEqual([0, expect.stringMatching(/GateFailed.*a skip cuts off/)]);
    await script.send('skippedAtMs');
    expect([script.cutOff, script.revisions]).toEqual([2, ['r2']]);
  });
});
