/** A Helm release replaces the certificates that it loses, around a paused canary. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { POSTGRES_PREREQUISITE } from '../../tools/devstack/temporal-postgres.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { ARENA, RELEASE, readMatches, runWorkflowCommand, SYSTEM, startPausedCanary, useChart } from './chart.ts';
import { publishProductionTemporal } from './images.ts';
import { startDatabase } from './postgres.ts';
import { listTemporalPods } from './temporal.ts';

const ROLLOUT = 'gamedeployment/default/arena/rollout';
const [CA, SERVER, CLIENT] = ['holdfast-temporal-ca', 'holdfast-temporal-server', 'holdfast-temporal-client'];
const ADMISSION = 'holdfast-admission';

describeWith([...VM_PREREQUISITES, POSTGRES_PREREQUISITE], 'a release that loses its certificates', () => {
  const cluster = useChart(1, { vm: { enabled: false } });
  let database: Awaited<ReturnType<typeof startDatabase>>;
  let matches: Awaited<ReturnType<typeof readMatches>>;

  const deleteSecrets = (...names: string[]) => cluster.kubectl('delete', 'secrets', SYSTEM, ...names);
  const selecting = (component: string) => [SYSTEM, `--selector=app.kubernetes.io/component=${component}`];
  const deletePods = (component: string) => cluster.kubectl('delete', 'pods', ...selecting(component), '--wait=false');
  const scale = (count: number) => cluster.kubectl('scale', 'deployment/holdfast', SYSTEM, `--replicas=${count}`);
  const listUids = async () => (await listTemporalPods(cluster)).map(({ metadata }) => metadata.uid);
  const readRunId = async () =>
    JSON.parse(await runWorkflowCommand(cluster, ROLLOUT, 'describe', '--output=json')).workflowExecutionInfo.execution
      .runId;

  async function readFaults(): Promise<string> {
    const { stdout } = await cluster.tryHoldfast('doctor', '--output=json');
    const findings: Record<string, string>[] = JSON.parse(stdout).findings;
    const faults = findings.filter(
      ({ check, status }) => status === 'problem' || (status === 'warning' && check === 'temporal-pods'),
    );
    return faults.map(({ check, message }) => `${check}: ${message}`).join('\n');
  }

  async function areControllersReady(): Promise<boolean> {
    const pods: Pod[] = (await cluster.get('pods', ...selecting('controller'))).items;
    return pods.length === 2 && pods.every(isReady);
  }

  /** Readiness can be stale, so only a new status proves that a controller works with Temporal's new pods. */
  async function expectEditToBeSeen() {
    const { spec } = await cluster.get(ARENA);
    const patch = JSON.stringify({ spec: { revisionHistoryLimit: (spec.revisionHistoryLimit ?? 10) + 1 } });
    await cluster.kubectl('patch', ARENA, '--type=merge', '--patch', patch);
    await eventually('the edit is observed', () => cluster.get(ARENA), {
      until: ({ metadata, status }) => status.observedGeneration === metadata.generation,
    });
  }

  /** Nobody helps, and the rollout's workflow is still the same run. */
  async function expectRecovery(cause: () => Promise<unknown>) {
    const [runId, earlier] = await Promise.all([eventually('the rollout runs', readRunId), listUids()]);
    const startedAt = performance.now();
    await cause();
    await eventually("Temporal's pods are new", listUids, {
      until: (uids) => !uids.some((uid) => earlier.includes(uid)),
    });
    expect(await eventually('Temporal admits the pipeline', readRunId)).toBe(runId);
    await expectEditToBeSeen();
    await eventually('the controllers are ready', areControllersReady);
    await eventually('the doctor finds nothing', readFaults, { until: (faults) => faults === '' });
    console.log(`recovered in ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  }

  beforeAll(async () => {
    [database, matches] = await Promise.all([
      startDatabase(cluster.stack),
      startPausedCanary(cluster),
      publishProductionTemporal(cluster.stack),
    ]);
  });
  afterAll(() => database?.stop());

  test("Temporal's certificates return while its pod waits for them", () =>
    expectRecovery(async () => {
      await deleteSecrets(SERVER, CLIENT);
      await deletePods('temporal');
    }));

  test('running controllers replace a lost authority', () => expectRecovery(() => deleteSecrets(CA)));

  test('so do new controllers, and until they run the doctor names what is missing', async () => {
    await scale(0);
    await cluster.kubectl('wait', 'pods', ...selecting('controller'), '--for=delete', '--timeout=10m');
    await deleteSecrets(CA, ADMISSION);
    const faults = await readFaults();
    expect(faults).toMatch(/^temporal-tls: .*holdfast-temporal-ca is missing/m);
    expect(faults).toMatch(/^certificate: .*holdfast-admission is missing/m);
    await expectRecovery(() => scale(2));
  });

  test('the API server trusts new admission servers too, and Helm can upgrade and roll back', async () => {
    await deletePods('admission');
    await cluster.kubectl('rollout', 'status', `deployment/${ADMISSION}`, SYSTEM, '--timeout=10m');
    await eventually('the doctor finds nothing', readFaults, { until: (faults) => faults === '' });
    await cluster.helm(['upgrade', ...RELEASE, '--reuse-values']);
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM, '--wait', '--timeout=10m']);
  });

  test('with PostgreSQL, all are replaced too, and the rollout goes on', async () => {
    const metadata = { name: 'temporal-db', namespace: 'holdfast-system' };
    await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: database.login });
    await cluster.helm(['upgrade', ...RELEASE, '--reuse-values'], {
      temporal: { postgres: { secretName: metadata.name } },
    });
    await expectRecovery(() => deleteSecrets(CA, SERVER, CLIENT, ADMISSION));
    await runWorkflowCommand(cluster, ROLLOUT, 'signal', '--name=resume');
    await cluster.waitFor(ARENA, 'Ready');
    expect(await readMatches(cluster)).toMatchObject(matches.map(({ uid, score }) => ({ uid, score, version: 2 })));
  });
});
