import { describe, expect, it } from 'vitest';
import { route, Scenario, service, TRAFFIC } from '../../../test/support/fixtures/traffic.ts';
import { planDeployment } from '../planner.ts';
import { planTrafficGuard } from './guard.ts';
import { listAbandonedServices } from './writes.ts';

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

  it('leaves a faulty route and its Services alone while the new ReplicaSet is not observed yet', () => {
    const scenario = new Scenario();
    scenario.routes[0]!.spec!.rules![0]!.backendRefs![1]!.weight = 1;
    scenario
      .start()
      .allow({ traffic: { weight: 50 } })
      .wait(5);
    scenario.simulated.sets[1]!.metadata.generation = 1;
    scenario.simulated.sets[1]!.status = { replicas: 0, observedGeneration: 0 };
    expect(planTrafficGuard(scenario.input)).toBeUndefined();
    expect(scenario.weight).toBe(1);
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
        scenario.resetWeights();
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
  const selectorsOf = ({ services }: Scenario) => services.map(({ spec }) => spec?.selector);
  const pinned = (selector: object) => ({ ...selector, 'pod-template-hash': expect.any(String) });

  it('replaces a selector that comes from no manifest, if it does not match the pods', () => {
    const scenario = new Scenario();
    Object.assign(scenario.services[0]!, { spec: { selector: { app: 'earlier' } }, isSelectorUnowned: true });
    expect(selectorsOf(scenario.wait(5))).toEqual([{ app: 'web' }, { app: 'web' }]);
  });

  it("only narrows a manifest's selector", () => {
    const scenario = new Scenario();
    const selector = { app: 'web', component: 'http' };
    const { deployment, sets } = scenario.simulated;
    const addLabel = ({ template: { metadata } }: (typeof sets)[0]['spec']) => {
      metadata!.labels = { ...metadata!.labels, component: 'http' };
    };
    for (const { spec } of [deployment, ...sets]) addLabel(spec);
    scenario.services[0]!.spec!.selector = selector;
    addLabel(scenario.wait(5).simulated.setImage(2).deployment.spec);
    expect(selectorsOf(scenario.wait(5))[0]).toEqual(pinned(selector));
    expect(selectorsOf(scenario.complete().wait(180))[0]).toEqual(selector);
  });

  it.each<Record<string, string>>([{ app: 'other' }, { name: 'other' }, { app: 'web', role: 'leader' }])(
    'never writes the selector %j, which may miss a revision',
    (selector) => {
      const scenario = new Scenario();
      scenario.services[0]!.spec!.selector = selector;
      expect(selectorsOf(scenario.reachHalf())[0]).toEqual(selector);
      expect([scenario.simulated.sizes, scenario.reasonOf('Stalled')]).toEqual(['4/0', 'SelectorConflict']);
    },
  );

  it('drops a key that the new template has and the stable pods lack', () => {
    const scenario = new Scenario().wait(5);
    scenario.simulated.setImage(2);
    const selector = { app: 'web', version: '2' };
    scenario.simulated.deployment.spec.template.metadata!.labels = selector;
    scenario.services[0]!.spec!.selector = selector;
    expect(selectorsOf(scenario.wait(5))[0]).toEqual(pinned({ app: 'web' }));
    scenario.allow({ partition: 0 }, { phase: 'Aborted' }).wait(120).services[0]!.spec!.selector = selector;
    expect(planTrafficGuard(scenario.input)).toMatchObject({ selections: [{ object: scenario.services[0] }] });
    expect(selectorsOf(scenario.wait(5))[0]).toEqual({ app: 'web' });
  });

  it('restores the pins before the weight after an apply, and the step goes on', () => {
    const scenario = new Scenario().reachHalf();
    const before = selectorsOf(scenario);
    for (const { spec } of scenario.services) spec!.selector = { app: 'web' };
    scenario.resetWeights();
    expect(planTrafficGuard(scenario.input)?.type).toBe('set-selectors');
    expect(selectorsOf(scenario.wait(5))).toEqual(before);
    expect([scenario.written, scenario.record?.traffic?.isInterrupted]).toEqual([[50], undefined]);
  });

  it('pins a stable Service that was deleted as before, also while the stable revision lacks pods', () => {
    const scenario = new Scenario().reachHalf();
    const { selector } = scenario.services.shift()!.spec!;
    scenario.keepPods(0, 2).services.unshift({ ...service('web'), spec: { selector: { app: 'web' } } });
    expect(selectorsOf(scenario.wait(5))[0]).toEqual(selector);
  });

  it('scales the stable revision before it writes a selector, which may be refused', () => {
    const scenario = new Scenario().reachHalf();
    scenario.services.push(service('internal'));
    scenario.simulated.deployment.spec.replicas = 10;
    expect(planDeployment(scenario.input).action).toMatchObject({ updates: [{ replicas: 10 }] });
  });

  it('names a further Service that has lost its label', () => {
    const scenario = new Scenario();
    scenario.services.push(service('internal'));
    scenario.reachHalf().services.pop();
    expect(listAbandonedServices(scenario.wait(5).input)).toEqual(['internal']);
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
    const scenario = new Scenario().reachHalf().reachAll();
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

describe('a rule that gives the canary Service everything', () => {
  const weightsOf = ({ routes }: Scenario) => routes[0]!.spec!.rules!.map(({ backendRefs }) => backendRefs![1]!.weight);
  const fixedRule = (value: string) => ({
    matches: [{ path: { value } }],
    backendRefs: [0, 100].map((weight, index) => ({ name: ['web', 'web-canary'][index]!, port: 80, weight })),
  });

  it('stays as it is, also when rules are reordered at weight 100', () => {
    const scenario = new Scenario();
    const { rules } = scenario.routes[0]!.spec!;
    rules!.push(fixedRule('/beta'));
    expect(weightsOf(scenario.reachHalf())).toEqual([50, 100]);
    scenario.complete();
    rules!.reverse();
    expect(weightsOf(scenario.wait(180))).toEqual([100, 0]);
    expect(scenario.record).toBeUndefined();
  });

  it('may be added after the rollout has begun, as by Helm', () => {
    const scenario = new Scenario().reachHalf();
    scenario.routes[0]!.spec!.rules!.push(fixedRule('/beta'));
    expect(weightsOf(scenario.complete().wait(180))).toEqual([0, 100]);
  });

  it('is reported if no other rule can carry the weights', () => {
    const scenario = new Scenario();
    scenario.routes[0]!.spec!.rules = [fixedRule('/')];
    scenario.annotate({ traffic: TRAFFIC, steps: [{ weight: 0, canaryReplicas: '100%' }] });
    expect(scenario.reachHalf().simulated.condition('Stalled')?.message).toContain('with weight 100 for web');
    expect(scenario.simulated.sizes).toBe('4/0');
  });

  it("is not mistaken for Holdfast's weight 100 after a restore has dropped the record", () => {
    const scenario = new Scenario().reachHalf().reachAll();
    scenario.simulated.deployment.status = {};
    expect(scenario.wait(5).weight).toBe(0);
  });
});

describe('lost pods', () => {
  it('lower the weight while most are gone, and the stable revision has its own', () => {
    const scenario = new Scenario().reachHalf().reachAll();
    expect([3, 2, 1, 3, 1].map((count) => scenario.keepPods(1, count).weight)).toEqual([100, 100, 25, 100, 25]);
    expect(scenario.keepPods(0, 0).weight).toBe(100);
  });

  it('do not lower it for a stable revision that has lost as many', () => {
    expect(new Scenario().reachHalf().reachAll().keepPods(0, 1).keepPods(1, 1).weight).toBe(100);
  });

  it('are not the pods that a next step has yet to start', () => {
    const scenario = new Scenario()
      .start()
      .allow({ traffic: { weight: 80, canaryReplicas: 1 } })
      .wait(120);
    scenario.startsPods = false;
    expect(scenario.reachAll().weight).toBe(80);
  });

  it('of the stable revision are in the verdict, although the idle canary has all its own', () => {
    const scenario = new Scenario()
      .start()
      .allow({ traffic: { weight: 0, canaryReplicas: '100%' } })
      .wait(60);
    const verdict = () => ['Available', 'NeedsAttention'].map((type) => scenario.reasonOf(type));
    scenario.keepPods(0, 0);
    expect(verdict()).toEqual(['MinimumReplicasUnavailable', 'StableUnavailable']);
    scenario.keepPods(0, 4);
    expect(verdict()).toEqual(['MinimumReplicasAvailable', undefined]);
  });
});

describe('a revert in the hand-over', () => {
  it('returns the requests in the same plan, without steps', () => {
    const scenario = new Scenario().reachHalf();
    const { selector } = scenario.services[0]!.spec!;
    scenario.complete().wait(5).simulated.setImage(1);
    expect([scenario.wait(1, 1).weight, scenario.services[0]!.spec!.selector]).toEqual([0, selector]);
    expect(scenario.record).toMatchObject({ from: scenario.record!.to, rolledBack: true });
  });

  it('needs no Temporal', () => {
    const scenario = new Scenario().reachHalf();
    const { selector } = scenario.services[0]!.spec!;
    scenario.complete().wait(5).simulated.setImage(1);
    expect(planTrafficGuard(scenario.input)).toMatchObject({ percent: 0 });
    scenario.resetWeights();
    expect(planTrafficGuard(scenario.input)).toMatchObject({ selections: [{ selector }] });
  });

  it('is a rollout like any other if the previous revision has lost its pods', () => {
    const scenario = new Scenario().reachHalf().complete().keepPods(0, 1);
    scenario.simulated.setImage(1);
    expect(scenario.wait(5).record).toMatchObject({ rolledBack: false });
    expect(scenario.weight).toBe(100);
  });
});
