/** What users, tools and faults do to a simulation. */
import { availableOf } from '../../../core/deployment/replica-sets.ts';
import type { RolloutCommand } from '../../../core/rollout/types.ts';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import type { Random } from '../random.ts';
import { imageOf, RULES, SERVICES } from './cluster.ts';
import type { Simulation } from './simulation.ts';

type Happen = (simulation: Simulation) => void;

function edit({ cluster: { deployment } }: Simulation, spec: Partial<Deployment['spec']>): void {
  Object.assign(deployment.spec, spec);
  deployment.metadata.generation! += 1;
}

export const setImage = (simulation: Simulation, image: string): void =>
  edit(simulation, { template: aDeployment('web', image).spec.template });

const send =
  (command: RolloutCommand): Happen =>
  ({ controller, isTemporalDown }) => {
    if (!isTemporalDown) controller.rollout?.send(command);
  };

function optOut(simulation: Simulation, annotation: string | undefined): void {
  const annotations = simulation.cluster.deployment.metadata.annotations!;
  if (!simulation.invariants.hasTraffic) return;
  if (annotation === undefined) delete annotations[CANARY_ANNOTATION];
  else annotations[CANARY_ANNOTATION] = annotation;
  simulation.invariants.hasTraffic = false;
  edit(simulation, {});
}

/** With an autoscaler, it is the load that changes. */
function scale(simulation: Simulation, replicas: number): void {
  if (simulation.autoscaler) simulation.autoscaler.load = 2 * replicas;
  else edit(simulation, { replicas });
}

/** Each event has a relative frequency. */
const EVENTS: Record<string, [number, Happen]> = {
  'another template': [5, (run) => setImage(run, `web:${1 + run.random.below(4)}`)],
  'a revert': [2, (run) => setImage(run, 'web:1')],
  scaling: [4, (run) => scale(run, 1 + run.random.below(6))],
  'scaling to 0': [1, (run) => scale(run, 0)],
  'spec.paused': [1, (run) => edit(run, { paused: !run.cluster.deployment.spec.paused })],
  abort: [2, send('abort')],
  retry: [4, send('retry')],
  pause: [1, send('pause')],
  promote: [2, send('promote')],
  'traffic is removed': [0.3, (run) => optOut(run, JSON.stringify({ steps: [{ partition: '50%' }] }))],
  'the annotation is removed': [0.3, (run) => optOut(run, undefined)],
  'a route is applied again': [
    4,
    ({ cluster, random }) => {
      const route = random.pick(cluster.routes)!;
      cluster.setRules(route, RULES[route.kind]);
    },
  ],
  'a Service is replaced': [
    2,
    ({ cluster, random }) => {
      const service = random.pick(cluster.services);
      if (service) cluster.setSelector(service, cluster.hasSelectors ? { app: 'web' } : undefined);
    },
  ],
  'everything is applied again': [4, ({ cluster }) => cluster.applyAgain()],
  'a drain': [3, ({ cluster }) => cluster.drain()],
  'most new pods are lost': [
    3,
    ({ cluster }) => {
      cluster.refused.add(imageOf(cluster.deployment));
      for (const set of cluster.sets)
        if (imageOf(set) === imageOf(cluster.deployment)) cluster.keepPods(set, Math.min(1, availableOf(set)));
    },
  ],
  'the controller stops': [2, (run) => run.stop(5 + run.random.below(25))],
  'a Service is deleted': [1, ({ cluster, random }) => cluster.deleteService(random.pick(SERVICES)!)],
  'the gateway rejects': [1, ({ gateway }) => Object.assign(gateway, { mood: 'rejects' })],
  'the gateway is silent': [2, ({ gateway }) => Object.assign(gateway, { mood: 'is silent' })],
  'the new pods fail': [4, ({ cluster }) => cluster.broken.add(imageOf(cluster.deployment))],
  'the new pods fail while Temporal is down': [
    4,
    (run) => {
      run.cluster.broken.add(imageOf(run.cluster.deployment));
      run.isTemporalDown = true;
    },
  ],
  'a pod fails': [
    2,
    ({ cluster, random }) => {
      const status = random.pick(cluster.sets)!.status!;
      status.availableReplicas = Math.max(0, (status.availableReplicas ?? 0) - 1);
    },
  ],
  'a crash is near': [6, (run) => Object.assign(run, { writesLeft: 1 + run.random.below(12) })],
  'Temporal stops': [2, (run) => Object.assign(run, { isTemporalDown: true })],
};

export const EVENT_NAMES = Object.keys(EVENTS);

const TOTAL = Object.values(EVENTS).reduce((total, [frequency]) => total + frequency, 0);

export function pickEvent(random: Random): [string, Happen] {
  let left = random.next() * TOTAL;
  for (const [name, [frequency, happen]] of Object.entries(EVENTS)) {
    left -= frequency;
    if (left < 0) return [name, happen];
  }
  throw new Error('the frequencies do not add up');
}
