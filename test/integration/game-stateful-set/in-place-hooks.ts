/** In-place update hooks of a GameStatefulSet: the scenarios shared with GameDeployment, plus ordering. */

import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { type GameNamespace, restartsOf, uidsOf } from '../game-deployment/game-namespace.ts';
import {
  buildInPlaceHookScenarios,
  createLobbyWithHooks,
  type HookTestKind,
  hook,
} from '../game-deployment/in-place-hooks.ts';
import { gameStatefulSet } from './manifests.ts';
import { namesAndImagesOf } from './ordinals.ts';

const STATEFUL_SET_KIND: HookTestKind = {
  resource: 'gamestatefulset',
  shortName: 'gsts',
  createNamespace: async (fixture, prefix) =>
    (await fixture.namespace(`set-${prefix}`)).statefulSets as unknown as GameNamespace<GameWorkload>,
  manifest: (hooks, steps) => {
    const rollingUpdate = { maxUnavailable: 1 };
    return gameStatefulSet('lobby', {
      ...hooks,
      updateStrategy: { type: 'InplaceUpdate', rollingUpdate, canary: { steps } },
    });
  },
};

export const inPlaceHooks: WorkloadScenarios = {
  ...buildInPlaceHookScenarios(STATEFUL_SET_KIND),

  'OrderedReady runs both hooks of the highest ordinal first, on their own': async (fixture) => {
    const ns = await STATEFUL_SET_KIND.createNamespace(fixture, 'in-place-order');
    const { setResponse, requestCount } = await createLobbyWithHooks(ns, STATEFUL_SET_KIND, {
      preInplaceUpdateStrategy: hook('leave'),
      postInplaceUpdateStrategy: hook('join'),
      poll: ['leave', 'join'],
    });
    const uids = uidsOf(await ns.pods());
    setResponse('leave', 99);
    setResponse('join', 99);
    await ns.setImage('lobby', 'game:2');
    const beforeUpdate = await ns.until(
      'a pod waits for its hook',
      'lobby',
      ({ status }) => status?.preInplaceHookCondition?.some(({ phase }) => phase === 'Running') === true,
    );
    expect(beforeUpdate.status?.preInplaceHookCondition?.map(({ podName }) => podName)).toEqual(['lobby-2']);
    expect([requestCount('join'), beforeUpdate.status?.waitingReplicas]).toEqual([0, 1]);
    setResponse('leave', 10);
    await ns.eventually('its post-update hook has polled several times', () => requestCount('join') > 2);
    expect(namesAndImagesOf(await ns.pods())).toEqual(['lobby-0 game:1', 'lobby-1 game:1', 'lobby-2 game:2']);
    setResponse('join', 10);
    const { status } = await ns.untilReady('lobby');
    expect(status?.currentRevision).toBe(status?.updateRevision);
    const pods = await ns.pods();
    expect([uidsOf(pods), pods.map(restartsOf)]).toEqual([uids, [1, 1, 1]]);
  },
};
