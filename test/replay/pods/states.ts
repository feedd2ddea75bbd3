/** The states that a release records. A name begins with the phase of the first pod. */
import type { Keys } from './keys.ts';
import type { Features, Simulation, Wish } from './simulation.ts';

export interface State {
  features?: Features;
  /** The workload before the wish, if it is not one pod at r1. */
  before?: Partial<Wish>;
  players?: number;
  wish: Partial<Omit<Wish, 'evicts'>> & { drains?: true };
  /** What happens on the way, in this order, each once the pod has these keys. */
  events?: [Partial<Keys>, (simulation: Simulation) => void][];
  /** The state is recorded at the first write after which the pod has these keys. */
  keys: Partial<Keys>;
}

const leave = (simulation: Simulation) => simulation.setPlayers(0);
const join = (simulation: Simulation) => simulation.setPlayers(1);
const stopController = ({ world }: Simulation) => world.faults.add('controllerOutage');
/** No wave updates the pod, and the leader still counts its players. */
const stopTemporal = ({ world }: Simulation) => world.faults.add('temporalOutage');

const UPDATE = { wish: { revision: 'r2' } };
const RECREATION = { wish: { revision: 'r6' } };
const SCALE_IN = { wish: { replicas: 0 } };
const DRAIN = { wish: { drains: true } } as const;
const GUARDED = { ...UPDATE, features: { guarded: true, sidecar: 'none' } } as const;

/** In the other order, the webhook follows the mark's run, and starts none. */
const drainThenUpdate = (removalRun: Keys['removalRun']): Pick<State, 'wish' | 'events'> => ({
  ...DRAIN,
  events: [[{ removalRun }, ({ wish }) => Object.assign(wish, UPDATE.wish)]],
});
/** The sidecar restarts first, and the game still runs. */
const twoSteps = (features?: Features): Pick<State, 'features' | 'wish'> => ({
  features: { policy: 'OrderedReady', sidecar: 'first', ...features },
  wish: { revision: 'r4' },
});
/** The files come first, and the game still runs. */
const newFiles = (features?: Features): Pick<State, 'features' | 'wish'> => ({
  features: { config: 'restart', sidecar: 'none', ...features },
  wish: { revision: 'r5' },
});

export const STATES: Record<string, State> = {
  serving: { ...UPDATE, players: 2, keys: { players: 'occupied' } },
  'serving-after-update': { before: { revision: 'r2' }, wish: { revision: 'r4' }, keys: { players: 'empty' } },

  'waiting-mark': { ...UPDATE, players: 2, keys: { mark: 'waitAfterHook', run: 'Running' } },
  'waiting-mark-without-hook': {
    ...UPDATE,
    features: { preDelete: 'none' },
    players: 2,
    keys: { mark: 'onlyWait', run: 'Running' },
  },
  'waiting-mark-passed': {
    ...UPDATE,
    players: 2,
    events: [[{ mark: 'waitAfterHook', run: 'Running' }, leave]],
    keys: { mark: 'waitAfterHook', run: 'Successful' },
  },
  'waiting-mark-out-of-services': {
    ...UPDATE,
    features: { kind: 'GameStatefulSet', leaveServices: true },
    players: 2,
    keys: { mark: 'waitAfterHook', run: 'Running', gate: 'False' },
  },
  'waiting-mark-in-fleet': { ...UPDATE, features: { kind: 'fleet' }, players: 2, keys: { mark: 'waitAfterHook' } },
  'waiting-scale-in': { ...SCALE_IN, players: 2, keys: { mark: 'waitAfterHook', markKind: 'scale-in' } },
  'waiting-removal': { ...DRAIN, players: 2, keys: { removalRun: 'wait', run: 'Running' } },
  'waiting-mark-and-removal': {
    ...drainThenUpdate('wait'),
    players: 2,
    keys: { mark: 'waitAfterHook', removalRun: 'wait' },
  },
  'waiting-guarded': { ...GUARDED, players: 2, keys: { removalRun: 'wait', run: 'Running' } },
  'waiting-owes-container': {
    ...twoSteps(),
    events: [[{ owes: 'container' }, join]],
    keys: { mark: 'waitAfterHook', stage: 'next', run: 'Running' },
  },
  'waiting-owes-delivery': {
    ...newFiles(),
    events: [[{ owes: 'delivery' }, join]],
    keys: { mark: 'waitAfterHook', stage: 'next', run: 'Running' },
  },
  'waiting-writes-config': { ...newFiles(), keys: { writesConfig: true } },

  'saving-mark-without-run': { ...UPDATE, keys: { mark: 'hook', run: 'none' } },
  'saving-mark': { ...UPDATE, features: { preUpdate: 'timed' }, keys: { mark: 'hook', run: 'New' } },
  'saving-mark-passed': { ...UPDATE, keys: { mark: 'hook', run: 'Successful' } },
  'saving-mark-passed-with-players': { ...UPDATE, players: 2, keys: { mark: 'hook', run: 'Successful' } },
  'saving-recreation': { ...RECREATION, features: { kind: 'GameStatefulSet' }, keys: { mark: 'hook', run: 'New' } },
  'saving-scale-in': { ...SCALE_IN, keys: { mark: 'hook', markKind: 'scale-in', run: 'New' } },
  'saving-removal': { ...DRAIN, keys: { removalRun: 'hook' } },
  'saving-removal-passed-with-players': { ...DRAIN, players: 2, keys: { removalRun: 'hook', run: 'Successful' } },
  'saving-mark-and-removal': { ...drainThenUpdate('hook'), keys: { mark: 'hook', removalRun: 'hook' } },
  'saving-guarded': { ...GUARDED, keys: { removalRun: 'hook' } },
  'saving-owes-container-occupied': {
    ...twoSteps(),
    events: [
      [{ owes: 'container' }, stopTemporal],
      [{ stage: 'next' }, join],
    ],
    keys: { stage: 'next', players: 'occupied' },
  },
  'saving-owes-container-emptied': {
    ...twoSteps(),
    events: [
      [{ owes: 'container' }, stopTemporal],
      [{ stage: 'next' }, join],
      [{ players: 'occupied' }, leave],
    ],
    keys: { stage: 'next', players: 'empty' },
  },
  'saving-owes-container-mark': {
    ...twoSteps(),
    events: [[{ owes: 'container' }, join]],
    keys: { mark: 'hook', stage: 'next' },
  },
  'saving-owes-container-starting': { ...twoSteps(), keys: { stage: 'next', players: 'starting' } },
  'saving-owes-container-without-gate': { ...twoSteps({ gate: 'disabled' }), keys: { stage: 'next' } },
  'saving-owes-delivery': { ...newFiles(), keys: { mark: 'none', stage: 'next', owes: 'delivery' } },

  leaving: { ...UPDATE, keys: { stage: 'grace' } },
  'leaving-grace-period': { ...UPDATE, features: { gate: 'grace' }, keys: { stage: 'grace', gate: 'False' } },

  restarting: { ...UPDATE, features: { postUpdate: true }, keys: { stage: 'restarting' } },
  'restarting-without-gate': { ...UPDATE, features: { gate: 'disabled' }, keys: { stage: 'restarting' } },
  'restarting-owes-container': { ...twoSteps(), keys: { stage: 'restarting', owes: 'container' } },
  'restarting-owes-delivery': { ...newFiles({ gate: 'disabled' }), keys: { stage: 'restarting', owes: 'delivery' } },

  'reopening-restarted': {
    ...UPDATE,
    events: [[{ stage: 'restarting' }, stopController]],
    keys: { stage: 'restarted' },
  },
  'reopening-updated': { ...UPDATE, features: { postUpdate: true }, keys: { stage: 'none', updated: true } },
};
