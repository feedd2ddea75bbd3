/** A server that may still serve is taken only within maxUnavailable. */
import { expect, it } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { type Script, start } from './script.ts';

it('a server between two steps of its update keeps serving while the others are down', async () => {
  const script = await start({ policy: 'OrderedReady', sidecar: 'first', gate: 'disabled', readers: 'none' }, 2);
  const { world, holdfast } = script;
  holdfast.target = 'r4';
  await script.run(() => script.revisions.includes('r4'));
  const updated = script.pods.find((pod) => revisionOf(pod) === 'r4')!;
  world.isPulling = ({ metadata }) => metadata.uid !== updated.metadata.uid;
  world.api.objects.delete(script.pods.find(world.isPulling)!.metadata.name);
  await script.run();
  expect(script.pod.spec.containers.map(({ image }) => image)).toEqual(['side:3', 'game:1']);
  world.isPulling = () => false;
  await script.run();
  expect([script.revisions, holdfast.plan?.reached]).toEqual([['r4', 'r4'], true]);
});

it.each<[string, Draw['kind'], (script: Script, name: string) => void]>([
  ['a scale-in', 'GameDeployment', (script, name) => script.edit({ scaleStrategy: { podsToDelete: [name] } })],
  ['a newer update', 'GameStatefulSet', ({ holdfast }) => Object.assign(holdfast, { target: 'r6' })],
])('%s leaves a patched server that has yet to restart while the others are down (%s)', async (_, kind, ask) => {
  const rollingUpdate = { maxUnavailable: 1 };
  const script = await start({ kind, gate: 'disabled', surge: 1 }, 2, {
    updateStrategy:
      kind === 'GameDeployment'
        ? { ...rollingUpdate, maxSurge: 0 }
        : { rollingUpdate: { ...rollingUpdate, maxSurge: 0 } },
  });
  const { world, holdfast } = script;
  holdfast.target = 'r3';
  await script.run(() => script.revisions.includes('r3'));
  const patched = script.pods.find((pod) => revisionOf(pod) === 'r3')!;
  const { name, uid } = patched.metadata;
  const isAlive = () => script.pods.some(({ metadata }) => metadata.uid === uid);
  world.isPulling = () => true;
  world.api.objects.delete(script.pods.find((pod) => pod !== patched)!.metadata.name);
  await script.run();
  expect(playerStateOf(patched)).toBe('starting');
  ask(script, name);
  await script.run();
  expect(isAlive()).toBe(true);
  world.isPulling = ({ metadata }) => metadata.uid === uid;
  await script.run();
  expect(isAlive()).toBe(false);
});
