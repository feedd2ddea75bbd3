import { expect, it } from 'vitest';
import { aPod, NOW } from '../../../test/support/fixtures/pods.ts';
import { diffRevisions } from './diff.ts';
import { buildImagePatch } from './patches.ts';

const template = (image: string, restartPolicy?: string) => ({
  spec: { containers: [{ name: 'game', image: 'game:1' }], initContainers: [{ name: 'logs', image, restartPolicy }] },
});

it("patches a native sidecar's image and no other container", () => {
  const [from, to] = [template('logs:1', 'Always'), template('logs:2', 'Always')];
  expect(diffRevisions(from, to)).toEqual({ kind: 'images', images: { logs: 'logs:2' } });
  const patch = buildImagePatch({ ...aPod('r1').build(), ...from }, { from, to: { name: 'r2', template: to } }, NOW);
  expect(patch).toHaveProperty('spec', { initContainers: [{ name: 'logs', image: 'logs:2' }] });
});

it.each([
  [undefined, undefined],
  ['Always', undefined],
  [undefined, 'Always'],
])('needs a new pod for an init container with restartPolicy %s, then %s', (before, after) => {
  expect(diffRevisions(template('logs:1', before), template('logs:2', after)).kind).toBe('other');
});

it('needs a new pod for other ports that bypass a mesh, because its proxy would keep the old ones', () => {
  const key = 'traffic.sidecar.istio.io/excludeInboundPorts';
  const excluding = (ports: string) => ({ ...template('logs:1'), metadata: { annotations: { [key]: ports } } });
  expect(diffRevisions(excluding('7000'), excluding('7000,8080'))).toEqual({
    kind: 'other',
    where: `metadata.annotations["${key}"]`,
  });
});
