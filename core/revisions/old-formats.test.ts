import { expect, it } from 'vitest';
import { aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { revisionTemplateOf, withRevisionTemplate } from '../config-maps/template.ts';
import { withRevisionSdk } from '../pods/agones-sdk.ts';
import { newPod } from '../pods/new-pod.ts';
import { conflictsWithRevision, matchesDryRunPod } from './match-pod-template.ts';

it('a pod with the Agones SDK of 0.7.0 still matches its template', () => {
  const template = templateOf('game:1');
  const initContainers = [{ name: 'config', image: 'config:1' }];
  const workload = aWorkload({
    template: { ...template, spec: { ...template.spec, initContainers } },
    fleet: { maxPods: 9, agonesSdk: true },
  });
  const revision = { name: 'r1', number: 1, template: revisionTemplateOf(workload) };
  const plain = newPod(workload, revision, 'lobby-a');
  const dryRun = withRevisionSdk(plain, workload, { image: 'holdfast:1', listName: '' }, { pullSecrets: ['registry'] });
  // 0.7.0 put the sidecar last, and added neither pull secrets nor an annotation for Istio.
  const sidecar = { name: 'agones-sdk', image: 'holdfast:0.7.0', restartPolicy: 'Always' as const };
  const spec = { ...dryRun.spec, initContainers: [...initContainers, sidecar], imagePullSecrets: undefined };
  const old = { ...plain, spec };
  expect(dryRun.spec).toMatchObject({
    imagePullSecrets: [{ name: 'registry' }],
    initContainers: [{}, { env: [{}, {}] }],
  });
  expect(matchesDryRunPod(withRevisionTemplate(workload), dryRun, old)).toBe(true);
  expect(conflictsWithRevision(workload, revision, old)).toBe(false);
});
