/** Runs that meet what random ones do only once in thousands. Any change of the model's draws gives a seed another run. */
import { expect, it } from 'vitest';
import type { Scope } from './draw.ts';
import { Run } from './run.ts';

const PLAYERS: Scope = { players: ['all', 'named'] };
const CLAIMS: Scope = { kind: ['fleet'] };
const HOOKS: Scope = { preUpdate: ['timed', 'kick', 'deadline'] };
const CONFIG: Scope = { strategy: ['InplaceUpdate'], config: ['restart', 'reload'], crashes: [true] };
const JOINS: Scope = { kind: ['fleet'], joins: [true], claimSeconds: [10], claimsPerPod: [undefined] };

it.each<[string, number, Scope]>([
  ["a removal's hook starts while an earlier hook has not ended", 7006838, HOOKS],
  ['a scale-in is canceled for a pod that hangs and only needs new labels', 7502835, JOINS],
  ['a fleet recreates an outdated pod whose sidecar has exited and whose hook gets no answer', 7501470, PLAYERS],
  ['an updated server answers again within the wave that updates a further one', 7004483, CLAIMS],
  ['a restarted container crashes before its offer, and the kubelet reports that late', 7502171, CONFIG],
  ['an occupied pod fails its rollout while an old one needs attention', 7510231, HOOKS],
])('the promises hold when %s', async (_, seed, scope) => {
  const run = new Run(seed, scope);
  await run.play();
  expect(run.violations).toEqual([]);
});
