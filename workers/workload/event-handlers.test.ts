import { beforeEach, describe, expect, test } from 'vitest';
import { MOVE_ANNOTATION, RESUME_ANNOTATION } from '../../core/well-known-keys.ts';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, withRooms } from '../../test/support/fixtures/claims.ts';
import { EventHandlerFixture, hookRun, lobby, node, pod } from '../../test/support/fixtures/event-handlers.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';

const LOBBY = 'gamedeployment/default/lobby';
const OBSERVED_STATUS = { observedGeneration: 1 } as GameStatefulSet['status'];

let fixture: EventHandlerFixture;
beforeEach(() => {
  fixture = new EventHandlerFixture();
});

describe('workload events', () => {
  const enqueued: Record<string, KubernetesObject> = {
    'a new generation': lobby({ generation: 2 }),
    'a Holdfast annotation': lobby({ annotations: { [RESUME_ANNOTATION]: 'r2/1' } }),
  };
  test.each(Object.entries(enqueued))('enqueues the workload on %s', (_, object) => {
    fixture.put('gameDeployments', object);
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'modified' }]);
  });

  const ignored: Record<string, KubernetesObject> = {
    'a status change': lobby({ status: { replicas: 3 } }),
    'an unrelated annotation': lobby({ annotations: { 'example.com/note': 'x' } }),
  };
  test.each(Object.entries(ignored))('ignores %s', (_, object) => {
    fixture.put('gameDeployments', object);
    expect(fixture.takeRequests()).toEqual([]);
  });

  test('requests a resync when outage mode hands the workload back', () => {
    fixture.put('gameDeployments', lobby({ status: { conditions: [{ type: 'OutageMode', status: 'True' }] } }));
    expect(fixture.takeRequests()).toEqual([]);
    fixture.put('gameDeployments', lobby());
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'resync' }]);
  });

  test('enqueues a deleted and an added workload', () => {
    fixture.remove('gameDeployments', lobby());
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'deleted' }]);
    fixture.put('gameDeployments', lobby());
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'added' }]);
  });

  test('defers pod events while status.moving is true', () => {
    fixture.put('gameDeployments', lobby({ status: { moving: true } }));
    fixture.put('pods', pod({ phase: 'Failed' }));
    expect(fixture.takeRequests()).toEqual([]);
    fixture.put('gameDeployments', lobby({ status: { moving: false } }));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'settled' }]);
  });
});

test('defers pod events until the generation is observed', () => {
  fixture.put('gameDeployments', lobby({ generation: 2 }));
  expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'modified' }]);
  fixture.put('pods', pod({ phase: 'Failed' }));
  expect(fixture.takeRequests()).toEqual([]);
  fixture.put('gameDeployments', lobby({ generation: 2, status: { observedGeneration: 2 } }));
  expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'settled' }]);
});

test('defers pod events while the workflow retries a rejected revision, so that signals do not pile up', () => {
  const conditions = [{ type: 'Stalled', status: 'True', reason: 'RevisionRefused' }];
  fixture.put('gameDeployments', lobby({ generation: 2, status: { observedGeneration: 2, conditions } }));
  fixture.takeRequests();
  fixture.put('pods', pod({ phase: 'Failed' }));
  expect(fixture.takeRequests()).toEqual([]);
});

describe('pod events', () => {
  const enqueued: Record<string, Pod> = {
    'a phase change': pod({ phase: 'Running' }),
    'a readiness change': pod({ conditions: [{ type: 'Ready', status: 'True' }] }),
    'a revision change': pod({ labels: { 'controller-revision-hash': 'r2' } }),
    'a new move annotation': pod({ annotations: { [MOVE_ANNOTATION]: '{}' } }),
    'a container restart': pod({
      containerStatuses: [{ name: 'game', image: 'i', imageID: 'i', containerID: 'c2', ready: true, restartCount: 1 }],
    }),
  };
  test.each(Object.entries(enqueued))('enqueues the owner on %s', (_, object) => {
    fixture.put('pods', object);
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'pods' }]);
  });

  test('backs off if readiness flaps every second, even though status.moving flaps with it', () => {
    let enqueued = 0;
    for (let second = 1; second <= 60; second += 1) {
      const isReady = second % 2 === 0;
      fixture.put('pods', pod({ conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] }));
      const requests = fixture.takeRequests(1_000);
      enqueued += requests.length;
      if (requests.length > 0) fixture.put('gameDeployments', lobby({ status: { moving: !isReady, replicas: 3 } }));
      else if (isReady) fixture.put('gameDeployments', lobby({ status: { moving: false, replicas: 3 } }));
    }
    expect(enqueued).toBeLessThanOrEqual(12);
  });

  test('ignores unrelated conditions', () => {
    fixture.put('pods', pod({ conditions: [{ type: 'example.com/Warm', status: 'True' }] }));
    expect(fixture.takeRequests()).toEqual([]);
  });

  test('enqueues the owner of a deleted pod, and nothing for an unrelated pod', () => {
    fixture.remove('pods', pod());
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'pods' }]);
    fixture.put('pods', { ...pod(), metadata: { name: 'stray', namespace: 'default' } });
    expect(fixture.takeRequests()).toEqual([]);
  });

  describe('for a pod without a controller', () => {
    const unownedPod = (name: string, labels: Record<string, string>, namespace = 'default') => ({
      ...pod(),
      metadata: { name, namespace, labels },
    });
    const STATEFUL_SET_KEY = 'gamestatefulset/default/world';
    const statefulSet = {
      ...aGameStatefulSet({ selector: { matchLabels: { app: 'world' } } }),
      status: OBSERVED_STATUS,
    };
    beforeEach(() => {
      fixture.put('gameStatefulSets', {
        ...statefulSet,
        metadata: { ...statefulSet.metadata, name: 'world', uid: 'uid-world' },
      });
      fixture.takeRequests();
    });

    test.each([
      ['enqueues the workload that selects it', unownedPod('left', { app: 'lobby' }), [LOBBY]],
      ['ignores workloads that do not select it', unownedPod('left', { app: 'arena' }), []],
      ['ignores workloads in other namespaces', unownedPod('left', { app: 'lobby' }, 'games'), []],
      [
        'enqueues the GameStatefulSet that needs its name, regardless of labels',
        unownedPod('world-3', {}),
        [STATEFUL_SET_KEY],
      ],
    ])('%s, on creation and on deletion', (_, object, want) => {
      fixture.put('pods', object);
      expect(fixture.takeRequests().map(({ key }) => key)).toEqual(want);
      fixture.remove('pods', object);
      expect(fixture.takeRequests().map(({ key }) => key)).toEqual(want);
    });
  });

  test('enqueues the owner when a pod stops matching the selector', () => {
    fixture.put('pods', pod({ labels: { app: 'lobby' } }));
    fixture.takeRequests();
    fixture.put('pods', pod({ labels: { app: 'elsewhere' } }));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'pods' }]);
  });

  test('enqueues the previous owner of an orphaned pod', () => {
    const orphan = pod();
    fixture.put('pods', { ...orphan, metadata: { ...orphan.metadata, ownerReferences: [] } });
    fixture.remove('pods', orphan);
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'pods' }]);
  });
});

describe('events of related objects', () => {
  const revision = (name: string, deletionTimestamp?: string) => ({
    metadata: { ...pod().metadata, name, deletionTimestamp },
  });

  test('enqueues the workload when a revision in use starts terminating, and when it is deleted', () => {
    fixture.put('gameDeployments', lobby({ status: { currentRevision: 'r1', updateRevision: 'r2' } }));
    for (const name of ['r1', 'r2', 'r3']) fixture.put('controllerRevisions', revision(name));
    expect(fixture.takeRequests()).toEqual([]);
    fixture.put('controllerRevisions', revision('r1', '2026-01-01T00:00:00Z'));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'revision' }]);
    fixture.put('controllerRevisions', revision('r1', '2026-01-01T00:00:00Z'));
    expect(fixture.takeRequests()).toEqual([]);
    fixture.remove('controllerRevisions', revision('r2'));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'revision' }]);
  });

  test('ignores the deletion of an old revision', () => {
    fixture.put('gameDeployments', lobby({ status: { currentRevision: 'r1', updateRevision: 'r2' } }));
    fixture.put('controllerRevisions', revision('r3'));
    fixture.remove('controllerRevisions', revision('r3'));
    expect(fixture.takeRequests()).toEqual([]);
  });

  test('enqueues a new HookRun and its workload', () => {
    fixture.put('hookRuns', hookRun());
    expect(
      fixture
        .takeRequests()
        .map(({ key }) => key)
        .sort(),
    ).toEqual([LOBBY, 'hookrun/default/run']);
  });

  test('enqueues only the workload when a HookRun finishes', () => {
    fixture.put('hookRuns', hookRun('Running'));
    fixture.takeRequests();
    fixture.put('hookRuns', hookRun('Successful'));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'hook' }]);
  });

  test('ignores a measurement that does not change the phase', () => {
    fixture.put('hookRuns', hookRun('Running'));
    fixture.takeRequests();
    fixture.put('hookRuns', { ...hookRun('Running'), status: { phase: 'Running', metricResults: [] } } as never);
    expect(fixture.takeRequests()).toEqual([]);
  });

  test('enqueues a HookRun whose spec is edited, for example to terminate it', () => {
    fixture.put('hookRuns', hookRun('Running'));
    fixture.takeRequests();
    fixture.put('hookRuns', hookRun('Running', 2));
    expect(fixture.takeRequests()).toEqual([{ key: 'hookrun/default/run', reason: 'modified' }]);
  });

  const template = (name: string, namespace: string) => ({ metadata: { name, namespace } });
  const templates: [string, KubernetesObject, string[]][] = [
    ['enqueues the workload that references a HookTemplate', template('drain', 'default'), [LOBBY]],
    ['ignores an unreferenced HookTemplate', template('other', 'default'), []],
    ['ignores a HookTemplate in another namespace', template('drain', 'games'), []],
  ];
  test.each(templates)('%s', (_, object, want) => {
    fixture.put('hookTemplates', object);
    expect(fixture.takeRequests().map(({ key }) => key)).toEqual(want);
  });

  describe('for a GameStatefulSet with the same name as a GameDeployment', () => {
    const STATEFUL_SET_KEY = 'gamestatefulset/default/lobby';
    const statefulSet = {
      ...aGameStatefulSet({ volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] }),
      status: OBSERVED_STATUS,
    };
    const claim = (name: string, namespace = 'default') => ({ metadata: { name, namespace, uid: name } });
    beforeEach(() => {
      fixture.put('gameStatefulSets', statefulSet);
      fixture.takeRequests();
    });

    test('enqueues only the GameStatefulSet for its pod', () => {
      const ownerReferences = [{ ...pod().metadata.ownerReferences![0]!, kind: 'GameStatefulSet' }];
      fixture.put('pods', { ...pod(), metadata: { ...pod().metadata, name: 'lobby-0', ownerReferences } });
      expect(fixture.takeRequests()).toEqual([{ key: STATEFUL_SET_KEY, reason: 'pods' }]);
    });

    const claims: [string, KubernetesObject, string[]][] = [
      ['enqueues it when one of its claims is deleted', claim('data-lobby-3'), [STATEFUL_SET_KEY]],
      ['ignores a claim of another workload', claim('data-arena-3'), []],
      ['ignores a claim from another template', claim('logs-lobby-3'), []],
      ['ignores a claim in another namespace', claim('data-lobby-3', 'games'), []],
    ];
    test.each(claims)('%s', (_, object, want) => {
      fixture.put('persistentVolumeClaims', object);
      expect(fixture.takeRequests()).toEqual([]);
      fixture.remove('persistentVolumeClaims', object);
      expect(fixture.takeRequests().map(({ key }) => key)).toEqual(want);
    });

    test('defers claim events while status.moving is true', () => {
      fixture.put('gameStatefulSets', { ...statefulSet, status: { moving: true } } as KubernetesObject);
      fixture.remove('persistentVolumeClaims', claim('data-lobby-3'));
      expect(fixture.takeRequests()).toEqual([]);
    });
  });

  test('enqueues the workloads on an unreachable node, and ignores node heartbeats', () => {
    fixture.put('nodes', node('True'));
    fixture.takeRequests();
    fixture.put('nodes', node('True'));
    expect(fixture.takeRequests()).toEqual([]);
    fixture.put('nodes', node('Unknown'));
    expect(fixture.takeRequests()).toEqual([{ key: LOBBY, reason: 'node' }]);
  });
});

test('a change of seats is a request only if it changes the buffer', () => {
  const fleet = { maxPods: 9, counters: { rooms: { capacity: 8 } }, freeSeats: { min: 12, counter: 'rooms' } };
  fixture.put('gameDeployments', { ...lobby(), spec: { ...lobby().spec, fleet } } as KubernetesObject);
  const server = aClaimedPod('r1').build();
  const requestsAt = (count: number): number => {
    const metadata = { ...pod().metadata, labels: server.metadata.labels, annotations: withRooms(count) };
    fixture.put('pods', { ...server, metadata });
    return fixture.takeRequests().length;
  };
  requestsAt(1);
  expect([2, 4, 5, 6, 3].map(requestsAt)).toEqual([0, 0, 1, 0, 1]);
});
