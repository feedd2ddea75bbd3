import { expect, test } from 'vitest';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { aDeployment } from '../../test/support/fixtures/deployments.ts';
import { warnAboutSpecs } from './spec-warnings.ts';

const RISING = 'steps: [{partition: 10%}, {partition: 50%}]';
const web = (spec = {}, canary?: string): Deployment => aDeployment('web', 'web:1', spec, canary);

function misplaced(spec = {}): Deployment {
  const deployment = web(spec);
  deployment.spec.template.metadata = { annotations: { [CANARY_ANNOTATION]: '{}' } };
  return deployment;
}

/** The reasons of the events for a Deployment that exists as `first` when the replica starts to lead. */
function reasonsFor(first: Deployment | undefined, ...edits: Deployment[]): string[] {
  const reasons: string[] = [];
  const deployments = new ObjectStore<Deployment>();
  let generation = 0;
  const store = (deployment: Deployment): void => {
    generation += 1;
    const metadata = { ...deployment.metadata, uid: 'web', generation, resourceVersion: `${generation}` };
    deployments.apply(generation === 1 ? 'ADDED' : 'MODIFIED', { ...deployment, metadata });
  };
  if (first !== undefined) store(first);
  warnAboutSpecs({
    deployments,
    recorder: { record: ({ reason }) => void reasons.push(reason) },
  });
  edits.forEach(store);
  return reasons;
}

test.each<[string, Deployment, string[]]>([
  ['a valid annotation', web({}, '{}'), []],
  ['the annotation on the template', misplaced(), ['MisplacedCanaryAnnotation']],
  ['rising partitions', web({}, RISING), ['RisingPartition']],
])('%s', (_name, deployment, want) => {
  expect(reasonsFor(undefined, deployment)).toEqual(want);
  expect(reasonsFor(deployment)).toEqual(want);
});

test('a warning is repeated only if its cause was removed and has returned', () => {
  expect(reasonsFor(misplaced(), misplaced({ replicas: 7 }))).toHaveLength(1);
  expect(reasonsFor(web({}, RISING), web({ replicas: 7 }, RISING))).toHaveLength(1);
  expect(reasonsFor(misplaced(), web(), misplaced())).toHaveLength(2);
});
