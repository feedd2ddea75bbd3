/** Dry-run errors must name the field of the workload, not the field of the pod. */
import { expect, it } from 'vitest';
import { ApiError } from '../../kubernetes/errors.ts';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { StatefulSetActivityFixture } from '../../test/support/fixtures/stateful-set-activities.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { validatePodTemplate } from './dry-run.ts';

useTestClock('skipping');

const REVISION = { name: 'r3', number: 3, template: templateOf('game:r3') };

const rejection = (...fields: string[]) =>
  new ApiError('rejected', {
    ...{ reason: 'invalid' as const, status: 422, sent: true },
    details: { causes: fields.map((field) => ({ field, message: 'Invalid value.' })) },
  });

it.each([
  [
    ['spec.containers[0].ports[0].containerPort'],
    'spec.template.spec.containers[0].ports[0].containerPort: Invalid value.',
  ],
  [['spec.subdomain'], 'spec.serviceName: Invalid value.'],
  [
    ['spec.volumes[1].name', 'spec.volumes[0].name'],
    'spec.volumeClaimTemplates[1].metadata.name: Invalid value (and 1 more).',
  ],
  [['metadata.name'], 'metadata.name: Invalid value.'],
  [[], 'spec.template: rejected.'],
])('maps the rejected pod fields %j to GameStatefulSet fields', async (fields, want) => {
  const fixture = new StatefulSetActivityFixture();
  fixture.cluster.fail({ verb: 'create', plural: 'pods', error: rejection(...fields) });
  const message = await validatePodTemplate(fixture.ports, fixture.statefulSet, REVISION, anAttempt());
  expect(message).toBe(`The API server rejected ${want}`);
});

it('reports a selector that does not match the template without an API request', async () => {
  const { cluster, ports, workload } = new PodActivityFixture({ selector: { matchLabels: { app: 'other' } } });
  const message = await validatePodTemplate(ports, workload, REVISION, anAttempt());
  expect(message).toBe(
    'spec.template.metadata.labels: the selector would not match a pod, it requires the label app=other.',
  );
  expect(cluster.requests).toEqual([]);
});
