import { expect, it } from 'vitest';
import type { ContainerState, PodStatus } from '../../crds/kubernetes.ts';
import { readPullResult } from './pull-pod.ts';

const statuses = (state: ContainerState, containerID?: string) => [
  { name: 'pull-0', image: 'tools:1', imageID: '', ready: false, restartCount: 0, state, containerID },
];
const exited = (exitCode: number): PodStatus => ({ containerStatuses: statuses({ terminated: { exitCode } }, 'id') });
const waitingFor = (reason: string): PodStatus => ({ containerStatuses: statuses({ waiting: { reason } }) });
const error = (text: string) => expect.objectContaining({ message: expect.stringContaining(text) });
const PATHS = ['/maps', '/rules'];

it.each<[string, PodStatus, unknown, string[]?]>([
  ['a starting container', { containerStatuses: statuses({ waiting: { reason: 'PodInitializing' } }) }, 'pulling'],
  ['a container that could not run', exited(128), 'pulled'],
  [
    'a failed pull',
    { containerStatuses: statuses({ waiting: { reason: 'ErrImagePull' } }) },
    error('game:2: ErrImagePull'),
  ],
  ['a missing busybox', { initContainerStatuses: statuses({ waiting: { reason: 'ErrImagePull' } }) }, error('tools:1')],
  [
    'an eviction',
    { phase: 'Failed', reason: 'Evicted', containerStatuses: statuses({ terminated: { exitCode: 137 } }) },
    error('Evicted'),
  ],
  ['a container that CRI-O could not create', waitingFor('CreateContainerError'), 'pulled'],
  ['a check that could not be created', waitingFor('CreateContainerError'), error('CreateContainerError'), PATHS],
  ['an image that may not be pulled', waitingFor('ErrImageNeverPull'), error('ErrImageNeverPull')],
  ['a full node', { phase: 'Failed', reason: 'OutOfpods', message: 'no room' }, { refused: 'OutOfpods: no room' }],
  ['a running check', { containerStatuses: statuses({ running: {} }, 'id') }, 'pulling', PATHS],
  ['a passed check', exited(0), 'pulled', PATHS],
  ['a missing path', exited(65), error('path /rules'), PATHS],
  ['a killed check', exited(137), error('exit code 137'), PATHS],
])('readPullResult: %s', (_name, status, result, args) => {
  const containers = [{ name: 'pull-0', image: 'game:2', args }, { name: 'injected' }];
  expect(readPullResult({ metadata: { name: 'pull' }, spec: { containers }, status })).toEqual(result);
});
