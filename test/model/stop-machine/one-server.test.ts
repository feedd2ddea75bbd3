/** Every state of one server. The game model has what this lacks: claims, deadlines, lost writes and stale caches. */
import { expect, it } from 'vitest';
import { advanceStop } from '../../../core/game-stop/advance.ts';
import type { StopPermit } from '../../../core/game-stop/types.ts';
import { withPlayerState } from '../../../core/pods/player-state.ts';
import { IS_FULL } from '../../support/tier.ts';
import { exploreServer } from './explore.ts';
import type { Setup } from './moves.ts';

const SETUPS: Setup[] = [
  { remover: 'scaleIn', hasGate: true },
  { remover: 'drain', hasGate: false },
  ...(IS_FULL
    ? ([
        { remover: 'scaleIn', hasGate: false },
        { remover: 'drain', hasGate: true },
      ] as const)
    : []),
];

it.each(SETUPS)('no player or save is lost, one hook runs at a time, and each stop ends (%j)', (setup) => {
  const { rows, views } = exploreServer(setup);
  expect(rows.length).toBeGreaterThan(10_000);
  expect(new Set(views.flatMap((view) => view?.phase ?? [])).size).toBe(setup.hasGate ? 6 : 4);
});

it.each<[string, string, typeof advanceStop]>([
  [
    'a later step takes its hook for passed',
    'a counted player is not saved',
    (server, wish) =>
      advanceStop(server.owed ? { ...server, pod: withPlayerState(server.pod, 'starting') } : server, wish),
  ],
  [
    "an update ignores a drain's hook",
    'two hooks run at once',
    (server, wish) => advanceStop(server, wish && { ...wish, rivals: [] }),
  ],
  [
    'a hook that gets no answer is passed over',
    'a stop falls into a hook',
    (server, wish) => {
      const step = advanceStop(server, wish);
      return step.next === 'follow' && server.phase === 'Saving'
        ? { next: 'stop', permit: 'empty' as StopPermit }
        : step;
    },
  ],
])('finds the planted fault that %s', (_, broken, advance) => {
  expect(() => exploreServer({ remover: 'drain', hasGate: false, advance })).toThrow(broken);
});
