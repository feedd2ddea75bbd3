import { describe, expect, it } from 'vitest';
import type { Container, Pod } from '../../crds/kubernetes.ts';
import {
  CANNOT_PULL,
  exited,
  RUNNING,
  type States,
  UNREADY,
  withStates,
} from '../../test/support/fixtures/injected.ts';
import { isReady } from './predicates.ts';
import { withoutInjected } from './without-injected.ts';

const podOf = (states: States, restartPolicy = 'Never', containers: Container[] = []) =>
  withStates({ metadata: { name: 'p' }, spec: { restartPolicy, containers } }, states);
const own = (pod: Pod) => withoutInjected(pod, ['a', 'b']);
const withStatus = (pod: Pod, status: object): Pod => ({ ...pod, status: { ...pod.status, ...status } });

describe('the phase', () => {
  it.each([
    ['Never', { proxy: RUNNING, a: exited(0) }, 'Succeeded'],
    ['Never', { a: exited(1), proxy: RUNNING }, 'Failed'],
    ['Never', { a: exited(0), proxy: CANNOT_PULL }, 'Succeeded'],
    ['Never', { a: RUNNING, proxy: CANNOT_PULL }, 'Running'],
    ['Never', { a: CANNOT_PULL, proxy: RUNNING }, 'Pending'],
    ['Never', { a: RUNNING, proxy: exited(1) }, 'Running'],
    ['Never', { a: exited(1), b: RUNNING, proxy: RUNNING }, 'Running'],
    ['Never', { a: exited(0), b: exited(2), proxy: RUNNING }, 'Failed'],
    ['OnFailure', { a: exited(1), proxy: RUNNING }, 'Running'],
    ['OnFailure', { a: exited(0), proxy: RUNNING }, 'Succeeded'],
    ['Always', { a: exited(0), proxy: RUNNING }, 'Running'],
  ])('with restartPolicy %s and %j is %s', (policy, states, phase) => {
    expect(own(podOf(states, policy)).status?.phase).toBe(phase);
  });

  it("follows a container's own restart rules", () => {
    const restartPolicyRules = [{ action: 'Restart', exitCodes: { operator: 'In', values: [42] } }];
    const containers = [{ name: 'a', restartPolicy: 'Never', restartPolicyRules }];
    const phaseAfter = (code: number) =>
      own(podOf({ a: exited(code), proxy: RUNNING }, 'OnFailure', containers)).status?.phase;
    expect([phaseAfter(42), phaseAfter(1)]).toEqual(['Running', 'Failed']);
  });

  it('is Succeeded if only an injected container failed, but not after an eviction', () => {
    const failed = withStatus(podOf({ a: exited(0), proxy: exited(143) }), { phase: 'Failed' });
    const disrupted = { conditions: [{ type: 'DisruptionTarget', status: 'True' }] };
    const pods = [failed, withStatus(failed, { reason: 'Evicted' }), withStatus(failed, disrupted)];
    expect(pods.map((pod) => own(pod).status?.phase)).toEqual(['Succeeded', 'Failed', 'Failed']);
  });
});

it('is ready with its own containers, unless its node is lost', () => {
  const lost = withStatus(podOf({ a: RUNNING, proxy: RUNNING }), { conditions: [{ type: 'Ready', status: 'False' }] });
  const pods = [podOf({ a: RUNNING, proxy: UNREADY }), podOf({ a: UNREADY, proxy: RUNNING }), lost];
  expect(pods.map((pod) => isReady(own(pod)))).toEqual([true, false, false]);
});

it('keeps an injected init container only while the own containers wait', () => {
  const initContainersWith = (state: object) => {
    const pod = withStatus(podOf({ a: state }), { initContainerStatuses: [{ name: 'proxy', ...UNREADY }] });
    const initContainers = [{ name: 'proxy', restartPolicy: 'Always' }];
    return own({ ...pod, spec: { ...pod.spec, initContainers } }).status?.initContainerStatuses?.length;
  };
  expect([{ state: { waiting: {} } }, RUNNING].map(initContainersWith)).toEqual([1, 0]);
});

it('leaves a pod without injected containers to the kubelet', () => {
  const pod = podOf({ a: exited(0) });
  expect(own(pod)).toBe(pod);
});
