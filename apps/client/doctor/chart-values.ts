/** Says how to change a value of the chart. */
import type { Installation } from './installation.ts';

export const RUN_SETUP_JOB = 'sync the whole application in Argo CD, or apply the output of `helm template` again';

/** Each value is `path=value`. GitOps tools would undo a `helm upgrade`. */
export function describeSetValues({ namespace, release, gitOpsOwner }: Installation, ...values: string[]): string {
  const list = values.map((value) => `\`${value}\``).join(' and ');
  if (release === undefined) return `Install Holdfast with the chart and ${list}: see docs/installing.md.`;
  if (gitOpsOwner !== undefined) return `Set ${list} in the chart's values in ${gitOpsOwner}.`;
  const flags = values.map((value) => `--set ${value}`).join(' ');
  return `Run \`helm upgrade ${release} CHART --namespace ${namespace} --reset-then-reuse-values ${flags}\`.`;
}
