/** The chart as Argo CD or `helm template` renders it, whose Temporal gets its certificates from the setup Job. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { startDevstack } from '../../tools/devstack/stack.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { listOf } from '../integration/release/fixture.ts';
import { checkOut } from '../integration/upgrade/release.ts';
import { releaseOf } from '../replay/releases.ts';
import { commandsFor } from '../support/commands.ts';
import { describeWith } from '../support/prerequisites.ts';
import { type ChartFixture, runWorkflowCommand, SYSTEM } from './chart.ts';
import { CHART_IMAGE_VALUES, publishChartImages } from './images.ts';
import { tryTemporalPorts } from './temporal.ts';

const WORKFLOW = 'holdfast/doorbell';

describeWith(VM_PREREQUISITES, 'an open installation of 0.8.0 that is rendered without lookup', () => {
  const cluster = {} as ChartFixture;
  let runId: string;

  async function sync(chart: string, values: object = {}) {
    const text = await cluster.helm(['template', 'holdfast', chart, SYSTEM], {
      ...CHART_IMAGE_VALUES,
      replicas: 1,
      ...values,
    });
    const objects = parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
    await cluster.exec('kubectl', ['apply', '--server-side', '-f', '-'], listOf(objects));
    await cluster.kubectl('rollout', 'status', 'deployments,statefulsets', SYSTEM, '--timeout=10m');
  }
  const toRunId = (json: string) => JSON.parse(json).workflowExecutionInfo.execution.runId;
  async function readRunIdWithoutCertificate() {
    const { clusterIP } = (await cluster.get('service/holdfast-temporal', SYSTEM)).spec;
    const describe = ['workflow', 'describe', `--workflow-id=${WORKFLOW}`, '--output=json'];
    return toRunId(await cluster.exec('in-cluster', ['temporal', ...describe, `--address=${clusterIP}:7233`]));
  }

  beforeAll(async () => {
    const stack = await startDevstack({ realNodes: 1, components: [] });
    Object.assign(cluster, { stack }, commandsFor(stack.env));
    await Promise.all([publishChartImages(stack), cluster.kubectl('create', 'namespace', 'holdfast-system')]);
    await sync(join(await checkOut(releaseOf('0.8.0')), 'deploy/chart'), { safeDefaults: false });
    runId = await readRunIdWithoutCertificate();
  });
  afterAll(() => cluster.stack?.stop());

  test('is closed after the upgrade, and has its workflows', async () => {
    await sync('deploy/chart');
    expect(await tryTemporalPorts(cluster)).toEqual([{ 7233: 'needs a certificate' }]);
    expect(toRunId(await runWorkflowCommand(cluster, WORKFLOW, 'describe', '--output=json'))).toBe(runId);
  });
});
