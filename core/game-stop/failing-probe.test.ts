import { expect, it } from 'vitest';
import type { Container, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import { aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { decideStop } from './decide.ts';
import type { Stop } from './types.ts';

const PROBE = { tcpSocket: { port: 7000 } };
const workload = aWorkload({ players: { protocol: 'Minecraft', port: 'game' } });

interface Case {
  game?: Partial<Container>;
  gameStatus?: Partial<ContainerStatus>;
  isSidecarReady?: boolean;
  unreadySeconds?: number;
  label?: string;
  annotations?: Record<string, string>;
  stop?: Partial<Stop>;
}

/** By default the game has run for ten minutes without an answer, and has failed its probe for one. */
function decide({ game, gameStatus, isSidecarReady = true, unreadySeconds = 60, label = 'starting', ...rest }: Case) {
  const running = { restartCount: 0, state: { running: { startedAt: iso(NOW - 600_000) } } };
  const pod = {
    metadata: {
      name: 'lobby-0',
      labels: { 'holdfast.dev/players': label, 'controller-revision-hash': 'r2' },
      annotations: rest.annotations,
    },
    spec: {
      containers: [
        { name: 'sidecar', readinessProbe: PROBE },
        { name: 'game', ports: [{ name: 'game', containerPort: 7000 }], readinessProbe: PROBE, ...game },
      ],
    },
    status: {
      phase: 'Running',
      conditions: [{ type: 'ContainersReady', status: 'False', lastTransitionTime: iso(NOW - unreadySeconds * 1000) }],
      containerStatuses: [
        { name: 'sidecar', ready: isSidecarReady, ...running },
        { name: 'game', ready: false, ...running, ...gameStatus },
      ],
    },
  } as Pod;
  return decideStop({ cause: 'recreate', pod, workload, isNodeReady: true, nowMs: NOW, ...rest.stop }).next;
}

const WAS_EMPTY = { 'holdfast.dev/was-empty': 'true' };
const patchedWith = (delivery?: object) => ({
  'inplace-update-state': JSON.stringify({ revision: 'r2', updateTimestamp: iso(NOW - 34_000), delivery }),
});
const AFTER_HOOK: Partial<Stop> = { run: { kind: 'wait', state: 'open', afterHook: 'passed' } };

it.each<[string, Case]>([
  ['has never answered', {}],
  ['was empty', { label: 'silent', annotations: WAS_EMPTY }],
  [
    'fails its startup probe',
    { game: { readinessProbe: undefined, startupProbe: PROBE }, gameStatus: { started: false } },
  ],
  ['has never passed its probe, whatever its hook did', { unreadySeconds: 600, stop: AFTER_HOOK }],
  ['has only got new files since', { annotations: patchedWith({ step: 'deliver' }) }],
  [
    'started 31 seconds ago, and is getting new files',
    {
      annotations: patchedWith({ step: 'deliver' }),
      gameStatus: { state: { running: { startedAt: iso(NOW - 31_000) } } },
    },
  ],
  ['has an unready sidecar too', { isSidecarReady: false }],
])('an unready game without a count is stopped if it %s', (_, given) => expect(decide(given)).toBe('stop'));

it.each<[string, Case]>([
  ['only its sidecar is unready', { gameStatus: { ready: true }, isSidecarReady: false }],
  ['it has no probe', { game: { readinessProbe: undefined } }],
  ['its probe has only just failed', { unreadySeconds: 29 }],
  ['its probe has yet to begin', { game: { readinessProbe: { ...PROBE, initialDelaySeconds: 900 } } }],
  ['one probe may have failed', { game: { readinessProbe: { ...PROBE, failureThreshold: 1 } }, isSidecarReady: false }],
  ['it may have answered just after a patch', { annotations: patchedWith() }],
  ['it is occupied', { label: 'occupied' }],
  ['its last answer may have had a player', { label: 'silent' }],
  ['0.8.0 has annotated it', { label: 'silent', annotations: { 'holdfast.dev/unplayed': 'true' } }],
  [
    'it has only just fallen silent',
    { label: 'silent', annotations: { ...WAS_EMPTY, 'holdfast.dev/players-since': iso(NOW - 5_000) } },
  ],
  ['its hook may have drained it', { stop: AFTER_HOOK }],
  ['its node is not Ready', { stop: { isNodeReady: false } }],
])('a game without a count is kept if %s', (_, given) => expect(decide(given)).toBe('players'));
