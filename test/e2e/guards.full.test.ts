/** A PlayerGuard on a chart around DDNet, with a real client. It prints how soon each command completes once the player has left. */
import { describe } from 'vitest';
import { ddnetImage } from '../../tools/devstack/games/images.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { describeWith } from '../support/prerequisites.ts';
import { useGames } from './games/fixture.ts';
import {
  type Prepare,
  testDefaultStrategy,
  testDrain,
  testProgressDeadline,
  testSleepingServer,
  testUpdates,
} from './guards/commands.suite.ts';
import { testFlux } from './guards/flux.suite.ts';
import { PORTS } from './guards/world.ts';
import { STRICTEST_RULES, STRICTEST_VALUES } from './strict/strictest.ts';

const IMAGES = [ddnetImage(1), ddnetImage(2)];
/** Drops the one value that `useGames` sets. */
const DEFAULTS = { execHooks: undefined };

describeWith(REAL_NODE_PREREQUISITES, 'a guard, with the default values', () => {
  const games = useGames(IMAGES, 1, DEFAULTS);
  describe('an upgrade, a restart and a scale to zero', () => testUpdates(games));
  describe('a drain', () => testDrain(games));
  describe('an upgrade of a chart with a volume and no strategy', () => testDefaultStrategy(games));
  describe('a wait outlasts the progress deadline', () => testProgressDeadline(games));
  describe('a server with queryWhen: StopPending', () => testSleepingServer(games));
  describe('under Flux', () => testFlux(games));
});

describeWith(REAL_NODE_PREREQUISITES, 'a guard in a strict cluster', () => {
  const games = useGames(IMAGES, 1, { ...DEFAULTS, ...STRICTEST_VALUES }, STRICTEST_RULES);

  /** Adds only what docs/clusters.md asks for. */
  const restrict: Prepare = async ({ namespace, apply }) => {
    await games.stack.strict().configure(namespace, STRICTEST_RULES);
    const holdfast = { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'holdfast-system' } } };
    const ingress = [{ from: [holdfast] }, { ports: [{ port: PORTS.game, protocol: 'UDP' }] }];
    const policy = { metadata: { name: 'world' }, spec: { podSelector: {}, ingress } };
    await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', ...policy });
    return {
      podAnnotations: { 'traffic.sidecar.istio.io/excludeInboundPorts': String(PORTS.console) },
      podSecurityContext: { fsGroup: null },
    };
  };
  describe('an upgrade, a restart and a scale to zero', () => testUpdates(games, restrict));
  describe('a drain', () => testDrain(games, restrict));
});
