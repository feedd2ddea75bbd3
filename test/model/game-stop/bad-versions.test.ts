/** A bad version stops early. */
import { describe, expect, it } from 'vitest';
import { buildClaimPatch } from '../../../core/claims/claim.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { isWrite } from '../../support/fixtures/fake-client.ts';
import { LOST } from './connection.ts';
import type { Draw } from './draw.ts';
import { freeze, reachCanary, start } from './script.ts';

describe('a bad version', () => {
  it.each<Partial<Draw>>([{}, { preUpdate: 'timed' }, { kind: 'GameStatefulSet' }, { kind: 'fleet' }])(
    'that never answers and fails its probe is undone by an abort (%j)',
    async (features) => {
      const script = await start({ probe: 'deep', ...features }, 1);
      script.world.faults.add('versionMute');
      script.holdfast.target = 'r2';
      await script.run();
      expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r2'], 'starting']);
      script.holdfast.isAborted = true;
      await script.run();
      expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
    },
  );

  it.each(['grace', 'disabled'] as const)(
    'reaches no further server in the wave that restarts a game for its new files (gate: %s)',
    async (gate) => {
      const script = await start({ config: 'restart', gate }, 3, {});
      script.world.faults.add('versionMute');
      Object.assign(script.holdfast, { target: 'r5', partition: 2 });
      await script.run(() => script.revisions.includes('r5'));
      script.holdfast.partition = 0;
      await script.run();
      expect(script.revisions).toEqual(['r1', 'r1', 'r5']);
    },
  );

  it('holds a busy fleet although its silent server has only been relabeled since', async () => {
    const script = await start({ kind: 'fleet', sidecar: 'none' }, 3, {});
    const { world, holdfast } = script;
    holdfast.target = 'r2';
    await script.run();
    world.api.update(script.pod, buildClaimPatch(script.pod, 'match', world.api.nowMs));
    await script.run();
    world.faults.add('versionMute');
    Object.assign(holdfast, { target: 'r3', partition: 2 });
    await script.run(() => script.revisions.includes('r3'));
    holdfast.target = 'r5';
    await script.run(() => script.revisions.includes('r5'));
    holdfast.partition = 0;
    const endMs = world.api.nowMs + 60_000;
    await script.run(() => world.api.nowMs >= endMs);
    expect(script.revisions.filter((each) => each !== 'r2')).toEqual(['r5']);
  });

  it('reaches no further server in the wave that ends the wait of a partly updated one', async () => {
    const script = await start({ config: 'restart', gate: 'grace', maxWait: true }, 3, {});
    const { world, holdfast } = script;
    const canary = () => script.pods.find((pod) => revisionOf(pod) === 'r5');
    world.faults.add('versionMute');
    Object.assign(holdfast, { target: 'r5', partition: 2 });
    await script.run(() => canary() !== undefined);
    script.setPlayers(1, canary());
    const hasWaited = () => world.api.list<HookRun>('HookRun').some(({ status }) => status?.phase === 'Successful');
    // The wait ends and the game is restarted within one step.
    Object.defineProperty(holdfast, 'partition', { get: () => (hasWaited() || script.cutOff > 0 ? 0 : 2) });
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r1', 'r5'], 1]);
  });

  it('in a ConfigMap is undone by an abort, which takes several patches', async () => {
    const script = await start({ config: 'restart', probe: 'deep' }, 1);
    script.world.faults.add('versionMute');
    script.holdfast.target = 'r5';
    await script.run();
    script.holdfast.isAborted = true;
    await script.run();
    expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
  });

  it('is undone too if its first patch reached a game that was down, and restarted nothing', async () => {
    const script = await start({ config: 'restart', sidecar: 'none', gate: 'disabled', probe: 'deep' }, 1);
    const { world, holdfast } = script;
    world.faults.add('gameCrash');
    await script.run();
    holdfast.target = 'r5';
    await script.run(() => script.revisions.includes('r5'));
    world.faults.clear();
    world.faults.add('versionMute').add('versionFreeze');
    await script.run();
    holdfast.isAborted = true;
    await script.run();
    expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
  });

  it.each(['r1', 'r6'])('that freezes as its canary step ends goes no further, and gives way to %s', async (next) => {
    const script = await reachCanary({ strategy: 'RollingUpdate', probe: 'deep' });
    freeze(script, 'r2');
    script.holdfast.partition = 0;
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1', 'r2']);
    expect(script.status).toContain('has stopped answering since its update, so no further server is updated');
    script.holdfast.target = next;
    await script.run();
    expect(script.revisions).toEqual([next, next, next]);
  });

  it.each([
    [0, 'r1', undefined],
    [1, 'r2', 'ServerSilent'],
  ])(
    'that fails its probe after a count of %i ends at %s, also under a new leader',
    async (count, revision, reason) => {
      const script = await (await reachCanary({ probe: 'deep' })).occupyAll();
      for (const pod of script.pods) script.setPlayers(count, pod);
      await script.run();
      freeze(script, 'r2');
      await script.run();
      script.world.faults.add('controllerOutage');
      await script.run();
      script.world.faults.clear();
      Object.assign(script.holdfast, { target: 'r1', partition: 0 });
      await script.run();
      expect([script.revisions, script.holdfast.plan?.trouble?.reason]).toEqual([['r1', 'r1', revision], reason]);
    },
  );

  it.each([
    ['deep', 'r1'],
    ['shallow', 'r2'],
    ['none', 'r2'],
  ] as const)(
    'that freezes after its rollout, with the probe %s, ends at %s after a rollback',
    async (probe, revision) => {
      const script = await start({ probe }, 1);
      script.holdfast.target = 'r2';
      await script.run();
      freeze(script, 'r2');
      await script.run();
      script.holdfast.target = 'r1';
      await script.run();
      expect(script.revisions).toEqual([revision]);
    },
  );

  it('that never answers holds a fleet with a match after two minutes', async () => {
    const script = await start({ kind: 'fleet', strategy: 'RollingUpdate' }, 3, {});
    const { world, holdfast } = script;
    world.api.update(script.pod, buildClaimPatch(script.pod, 'match', world.api.nowMs));
    Object.assign(holdfast, { target: 'r2', partition: 2 });
    world.faults.add('versionMute');
    await script.run();
    await script.run();
    const before = script.revisions;
    holdfast.partition = 0;
    await script.run();
    expect([before, script.revisions]).toEqual([['r1', 'r1', 'r1', 'r2'], before]);
  });

  it.each([137, 0])('that answers between its exits with code %i goes no further', async (exitCode) => {
    const script = await reachCanary({});
    script.world.exitCode = exitCode;
    const canary = script.pods.find((pod) => revisionOf(pod) === 'r2')!;
    const { api } = script.world;
    api.nowMs += 6_000;
    api.update(canary, {
      status: {
        containerStatuses: canary.status!.containerStatuses!.map((status) => ({ ...status, image: 'crashed' })),
      },
    });
    const untilMs = api.nowMs + 50_000;
    script.holdfast.partition = 0;
    await script.run(() => api.nowMs >= untilMs);
    expect([script.revisions, script.status]).toEqual([['r1', 'r1', 'r2'], expect.stringContaining('has crashed')]);
    await script.run();
    expect(script.revisions).toEqual(['r2', 'r2', 'r2']);
  });

  it('holds the rollout although an update of its silent server was given up after the record of new files', async () => {
    const script = await reachCanary({ strategy: 'HotPatchUpdate', config: 'reload' }, 'r5');
    const { holdfast } = script;
    const { client } = holdfast.connection;
    const { send } = client;
    const isRecorded = () => script.pods.some((pod) => conditionOf(pod, COPIES_CONDITION));
    freeze(script, 'r5');
    await script.run();
    client.send = async (request, handle) => {
      if (isWrite(request) && isRecorded()) throw LOST;
      return send(request, handle);
    };
    Object.assign(holdfast, { isAborted: true, partition: 0 });
    await script.run(isRecorded);
    expect(isRecorded()).toBe(true);
    client.send = send;
    holdfast.isAborted = false;
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1', 'r5']);
    expect(script.status).toContain('has stopped answering since its update');
  });

  it('holds the rollout if its server falls silent before the last step of its reload', async () => {
    const script = await start({ strategy: 'HotPatchUpdate', config: 'reload' }, 3);
    const { holdfast } = script;
    const { client } = holdfast.connection;
    const { send } = client;
    holdfast.target = 'r5';
    await script.run(() => script.revisions.includes('r5'));
    freeze(script, 'r5');
    const isSilent = () => script.pods.some((pod) => playerStateOf(pod) === 'silent');
    client.send = async (request, handle) => {
      if (isWrite(request) && typeof holdfast.acts.acting === 'object') throw LOST;
      return send(request, handle);
    };
    await script.run(isSilent);
    client.send = send;
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1', 'r5']);
    expect(script.status).toContain('has stopped answering since its update');
  });
});
