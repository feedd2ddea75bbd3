import { describe, expect, it } from 'vitest';
import type { Route, Service } from '../../../crds/gateway.ts';
import { NOW, SimulatedDeployment } from '../../../test/support/fixtures/deployments.ts';
import { readRecord, withRecord } from '../rollout-record.ts';
import type { RouteWrite } from '../types.ts';
import { planTrafficGuard } from './guard.ts';
import { listAbandonedServices } from './writes.ts';

const TRAFFIC = { stableService: 'web', canaryService: 'web-canary', settleSeconds: 30 };
const STEPS = [
  { weight: 50, pause: {} },
  { weight: 80, pause: {} },
];

const service = (name: string): Service => ({
  kind: 'Service',
  metadata: { name, uid: name, namespace: 'default' },
  spec: { ports: [{ port: 80 }] },
});

const route = (name = 'web', [stable, canary] = ['web', 'web-canary']): Route => ({
  kind: 'HTTPRoute',
  metadata: { name, uid: name, namespace: 'default', generation: 1 },
  spec: {
    parentRefs: [{ name: 'gateway' }],
    rules: [
      {
        backendRefs: [
          { name: stable, port: 80, weight: 100 },
          { name: canary, port: 80, weight: 0 },
        ],
      },
    ],
  },
});

/** A Deployment with four pods, whose gateway judges its routes once in each tick. */
class Scenario {
  services = [service('web'), service('web-canary')];
  routes = [route()];
  verdict: 'True' | 'False' | undefined = 'True';
  startsPods = true;
  written: number[] = [];
  nowMs = NOW;
  readonly simulated: SimulatedDeployment;

  constructor(traffic = TRAFFIC) {
    this.simulated = new SimulatedDeployment({ replicas: 4 }, [4], { traffic, steps: STEPS });
  }

  get input() {
    this.simulated.input = { services: this.services, routes: this.routes, nowMs: this.nowMs };
    return this.simulated.planInput();
  }

  get weight() {
    return this.routes[0]?.spec?.rules?.[0]?.backendRefs?.[1]?.weight;
  }

  get record() {
    return readRecord(this.simulated.deployment);
  }

  setWeights({ route: target, changes }: RouteWrite) {
    for (const { rule, backend, weight } of changes) target.spec!.rules![rule]!.backendRefs![backend]!.weight = weight;
    target.metadata.generation! += 1;
  }

  #plan() {
    for (;;) {
      this.simulated.input = { services: this.services, routes: this.routes, nowMs: this.nowMs };
      this.simulated.run();
      const { action } = this.simulated.plan();
      if (action?.type === 'set-weights') {
        this.setWeights(action);
        this.written.push(action.percent);
      } else if (action?.type === 'set-selectors') {
        for (const each of action.selections) each.object.spec!.selector = each.selector;
      } else return;
    }
  }

  wait(seconds: number, tick = 5) {
    for (let passed = 0; passed < seconds; passed += tick) {
      for (const each of this.verdict ? this.routes : []) {
        const accepted = {
          type: 'Accepted',
          status: this.verdict!,
          reason: 'Judged',
          observedGeneration: each.metadata.generation,
        };
        each.status = { parents: [{ parentRef: { name: 'gateway' }, conditions: [accepted] }] };
      }
      this.#plan();
      if (this.startsPods) this.simulated.startPods();
      this.#plan();
      this.nowMs += tick * 1000;
    }
    return this;
  }

  allow(allowance: object, view = {}) {
    const record = this.record!;
    const status = this.simulated.deployment.status!;
    const last = {
      number: 1,
      sequence: (record.last?.sequence ?? 0) + 1,
      allowance: { revision: record.to, partition: '100%', paused: false, ...allowance },
      view: {
        number: 1,
        stepsHash: '',
        phase: 'Progressing' as const,
        stepIndex: 0,
        stepCount: 2,
        message: '',
        ...view,
      },
    };
    status.conditions = withRecord(status.conditions!, { ...record, last }, this.nowMs);
    return this;
  }

  annotate(settings: object) {
    this.simulated.deployment.metadata.annotations!['holdfast.dev/canary'] = JSON.stringify(settings);
    return this;
  }

  start() {
    this.wait(5).simulated.setImage(2);
    return this.wait(5);
  }

  reachHalf() {
    this.start()
      .allow({ traffic: { weight: 50 } })
      .wait(120);
    this.written = [];
    return this;
  }

  reasonOf(type: string) {
    return this.simulated.condition(type)?.reason;
  }
}

describe('routes', () => {
  it('keeps the weight of a rejected route at 0, although that write outdates the rejection', () => {
    const scenario = new Scenario().reachHalf();
    scenario.verdict = 'False';
    scenario.wait(50);
    expect(scenario.written).toEqual([0]);
    expect(scenario.record?.traffic?.isInterrupted).toBe(true);
    expect(scenario.reasonOf('Stalled')).toBe('RouteNotAccepted');
  });

  it("gives no weight to a Service that lacks the route's port", () => {
    const scenario = new Scenario();
    scenario.services[1]!.spec!.ports = [{ port: 8080 }];
    expect(scenario.reachHalf().weight).toBe(0);
    expect(scenario.simulated.condition('Stalled')?.message).toContain('Service web-canary has no port 80');
  });

  it('waits ten times settleSeconds for a verdict before it reports a stall', () => {
    const scenario = new Scenario().reachHalf();
    scenario.verdict = undefined;
    scenario.allow({ traffic: { weight: 80 } }, { stepIndex: 1 }).wait(290);
    expect(scenario.reasonOf('Stalled')).toBeUndefined();
    expect(scenario.wait(30).reasonOf('Stalled')).toBe('RouteNotAccepted');
  });

  it('does not put off the progress deadline when a route is applied again', () => {
    const scenario = new Scenario().reachHalf();
    scenario.startsPods = false;
    scenario.allow({ traffic: { weight: 80 } }, { stepIndex: 1 });
    for (let sync = 0; sync < 3; sync++) scenario.wait(300, 30).routes[0]!.metadata.generation! += 1;
    expect(scenario.reasonOf('Progressing')).toBe('ProgressDeadlineExceeded');
  });

  it('goes on although the weights are reset more often than they can settle, but not at the first resets', () => {
    const scenario = new Scenario().reachHalf();
    const reset = (times: number) => {
      for (let count = 0; count < times; count++) {
        const changes = [100, 0].map((weight, backend) => ({ rule: 0, backend, weight }));
        scenario.setWeights({ route: scenario.routes[0]!, changes });
        scenario.wait(20);
      }
      return scenario.weight;
    };
    reset(1);
    scenario.allow({ traffic: { weight: 80 } }, { stepIndex: 1 });
    expect(reset(3)).toBe(50);
    expect(reset(8)).toBe(80);
  });

  it('gives the gateway settleSeconds to learn of a first pod that was slow to start', () => {
    const scenario = new Scenario();
    scenario.startsPods = false;
    scenario
      .start()
      .allow({ traffic: { weight: 50 } })
      .wait(120);
    scenario.startsPods = true;
    expect(scenario.wait(30).weight).toBe(0);
    expect(scenario.wait(5).weight).toBe(50);
  });

  it('lowers all routes in one action', () => {
    const scenario = new Scenario();
    scenario.routes.push(route('second'));
    scenario.reachHalf().allow({ partition: 0 }, { phase: 'Aborted' });
    expect(planTrafficGuard(scenario.input)).toMatchObject({
      percent: 0,
      route: scenario.routes[0],
      others: [{ route: scenario.routes[1] }],
    });
  });

  it('never writes a route for Services that an annotation has merely named', () => {
    const scenario = new Scenario({ ...TRAFFIC, stableService: 'shop-canary', canaryService: 'shop' });
    scenario.services = [];
    scenario.routes = [route('shop', ['shop', 'shop-canary'])];
    scenario.start().annotate({ steps: [] }).wait(5);
    expect(scenario.written).toEqual([]);
  });
});

describe('Services', () => {
  it('replaces keys of a selector that do not match the pods', () => {
    const scenario = new Scenario();
    scenario.services[0]!.spec!.selector = { app: 'earlier' };
    scenario.wait(5);
    expect(scenario.services[0]!.spec!.selector).toEqual(scenario.simulated.deployment.spec.selector.matchLabels);
  });

  it('leaves a selector to its applier while the empty canary is not observed yet', () => {
    const scenario = new Scenario().wait(5);
    scenario.services[0]!.selectorApplier = 'helm';
    scenario.start().simulated.sets[1]!.metadata.generation = 1;
    expect(planTrafficGuard(scenario.input)).toBeUndefined();
  });

  it('pins a replaced stable Service at once, also while the stable revision lacks pods', () => {
    const scenario = new Scenario().reachHalf();
    const { spec } = scenario.services[0]!;
    const { selector } = spec!;
    delete spec!.selector;
    scenario.simulated.sets[0]!.status!.availableReplicas = 1;
    expect(planTrafficGuard(scenario.input)).toMatchObject({ selections: [{ selector }] });
  });

  it('keeps the old pods while the stable Service lacks its label in the hand-over', () => {
    const scenario = new Scenario().reachHalf().allow({ partition: 0 }, { stepIndex: 2 }).wait(120);
    const { services } = scenario;
    scenario.services = services.slice(1);
    scenario.allow({ partition: 0 }, { stepIndex: 2, phase: 'Completed' }).wait(120);
    expect(scenario.simulated.sizes).toBe('4/4');
    expect(scenario.reasonOf('Stalled')).toBe('ServiceMissing');

    scenario.services = services;
    expect(scenario.wait(180).simulated.sizes).toBe('0/4');
    expect(scenario.record).toBeUndefined();
  });

  it('names those that have lost their label and their place in the annotation', () => {
    const scenario = new Scenario().reachHalf();
    scenario.services = [];
    expect(listAbandonedServices(scenario.input)).toEqual([]);
    expect(listAbandonedServices(scenario.annotate({}).input)).toEqual(['web', 'web-canary']);
  });

  it('keeps the pins until a recreated Deployment has adopted its ReplicaSets', () => {
    const scenario = new Scenario()
      .start()
      .allow({ traffic: { weight: 0, canaryReplicas: '100%' } })
      .wait(60);
    scenario.simulated.deployment.metadata.uid = 'recreated';
    scenario.simulated.deployment.status = {};
    for (const { metadata } of scenario.simulated.sets) delete metadata.ownerReferences;
    expect(planTrafficGuard(scenario.input)).toBeUndefined();
  });
});
