import { expect, it } from 'vitest';
import { aPod, aWorkload, iso, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { AGONES_SDK_ANNOTATION } from '../well-known-keys.ts';
import { findCutOffSidecar } from './cut-off-sidecar.ts';
import { findHostPortProblem } from './host-ports.ts';
import { imagePatchOf } from './in-place/state.ts';

// completion.test.ts has what follows from these records.
it.each([
  ['an update', '{"imageID":"game@sha256:1","containerID":"containerd://a","restartCount":0}', undefined],
  ['an update that replaces another', '{"containerID":"containerd://a","restartCount":0}', true],
  ['a revert', '{}', true],
])('reads the record that 0.1.0 wrote for %s', (_, record, replacesPatch) => {
  const state = `{"revision":"r2","updateTimestamp":"${iso(NOW)}","operation":"r2/2","lastContainerStatuses":{"game":${record}},"podGeneration":2}`;
  const pod = aPod('r2').annotated({ 'inplace-update-state': state }).build();
  expect(imagePatchOf(pod)?.lastContainerStatuses).toEqual({ game: { ...JSON.parse(record), replacesPatch } });
});

it.each([
  ['0.7.0 is not', { httpGet: { path: '/started', port: 9359 }, periodSeconds: 1, timeoutSeconds: 5 }, false],
  ['0.8.0 is', { exec: { command: ['node', '/opt/holdfast/dist/agones-sdk/wait-for-start.js', '9359'] } }, true],
])('a sidecar of %s cut off if it has written no annotation', (_, startupProbe, isCutOff) => {
  const pod = aPod('r2')
    .annotated({ [AGONES_SDK_ANNOTATION]: '{}' })
    .build();
  pod.spec.initContainers = [{ name: 'agones-sdk', restartPolicy: 'Always', startupProbe }];
  pod.status!.initContainerStatuses = [{ ...pod.status!.containerStatuses![0]!, name: 'agones-sdk' }];
  expect(findCutOffSidecar(pod, NOW + 3_600_000)).toBe(isCutOff);
});

it("a workload of 0.4.0 with a sidecar's host port gets pods if players can reach another one", () => {
  const portsOf = (name: string) => [{ name, containerPort: 7000 }];
  const spec = {
    containers: [{ name: 'game', ports: portsOf('players') }],
    initContainers: [{ name: 'voice', restartPolicy: 'Always' as const, ports: portsOf('voice') }],
  };
  const findProblem = (...names: string[]) => {
    const hostPorts = names.map((name, index) => ({ name, from: 7000 + 100 * index, to: 7099 + 100 * index }));
    return findHostPortProblem(aWorkload({ template: { ...templateOf('game:1'), spec }, hostPorts }));
  };
  expect(findProblem('voice', 'players')).toBeUndefined();
  expect(findProblem('typo', 'players')).toContain('has no port named "typo"');
});
