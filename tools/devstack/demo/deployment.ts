/** The Deployment demo: a canary of examples/deployment, next to the native controller. */

import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { readResult } from '../../../core/util/run-result.ts';
import { deployments } from '../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { waitFor } from '../wait.ts';
import { createCommandRunner, type DemoOperator, runHoldfast } from './environment.ts';
import { buildResumeSignalArgs, formatResumePrompt } from './resume-prompt.ts';

const KEY = { kind: 'deployment', namespace: 'default', name: 'web' };
const TARGET = 'deployment/web';

/** @throws Error if the rollout does not complete. */
export async function runDeploymentDemo(operator: DemoOperator, isUnattended: boolean): Promise<void> {
  const { stack, cluster, temporal, dashboard } = operator;
  const runCommand = createCommandRunner(stack);
  await runCommand('kubectl', 'apply', '-f', 'examples/deployment/deployment.yaml');
  await runCommand('kubectl', 'wait', TARGET, '--for=jsonpath={.status.availableReplicas}=10', '--timeout=2m');
  await runCommand('kubectl', 'set', 'image', TARGET, 'web=example/web:2');
  await runCommand('kubectl', 'wait', TARGET, '--for=condition=Paused', '--timeout=2m');
  await runCommand('kubectl', 'scale', TARGET, '--replicas=20');
  const isScaled = async (): Promise<boolean> => (await cluster.get(deployments, KEY)).status?.availableReplicas === 20;
  await waitFor(isScaled, { what: 'the scale-out' });
  await runHoldfast(stack, ['get', TARGET]);
  const paused = { ...KEY, binding: { revision: readRecord(await cluster.get(deployments, KEY))?.to, step: 1 } };
  if (isUnattended) await runCommand('temporal', ...buildResumeSignalArgs(paused, 'demo'));
  else console.log(`\n${formatResumePrompt(stack, dashboard, paused, process.env)}`);
  const { outcome } = await readResult(temporal.workflow.getHandle(rolloutId(KEY)));
  await runHoldfast(stack, ['get', TARGET]);
  if (outcome !== 'Completed') throw new Error(`the rollout ended as ${outcome}`);
}
