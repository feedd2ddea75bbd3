/** `holdfast doctor`: checks an installation, or lists what is still open before it is removed. */
import { type Command, Option } from 'commander';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { vmBaselinePolicyObjects } from '../../deploy/manifests/baseline-policy.ts';
import { vmAccessObjects, vmControllerObjects } from '../../deploy/manifests/vm-rbac.ts';
import { readVersion } from '../../workers/version.ts';
import { diagnose } from '../client/doctor/diagnose.ts';
import type { CheckResult } from '../client/doctor/findings.ts';
import { type Features, readInstallation } from '../client/doctor/installation.ts';
import { checkNodeDrain } from '../client/doctor/node-drain.ts';
import { checkBeforeUninstall } from '../client/doctor/uninstall.ts';
import { withCluster } from './cluster.ts';
import { forecasterFor } from './compute-node/drain-forecaster.ts';
import { controllerObjects } from './install.ts';
import { addClusterOptions, addTemporalOptions, type ClusterFlags, type TemporalFlags } from './options.ts';
import { addOutputOption, formatOutput, type OutputFlags, readFormat } from './output.ts';
import { optionalTemporalConnector } from './temporal.ts';
import { terminalWidth, wrapText } from './terminal.ts';

interface DoctorFlags extends ClusterFlags, TemporalFlags, OutputFlags {
  beforeUninstall?: boolean;
  node?: string;
}

const ALL_FEATURES: Features = {
  deployments: 'opt-in',
  vms: true,
  execHooks: true,
  deleteProtection: true,
};

const HELP = `
Exits with code 1 if it finds a problem. A risk, such as a VM without a backup, is only a warning.
A check is skipped if you lack its RBAC permissions.

Examples:
  holdfast doctor
  holdfast doctor -o json
  holdfast doctor --node node-1
  holdfast doctor --before-uninstall`;

export function addDoctorCommand(program: Command): void {
  const command = program
    .command('doctor')
    .description('Checks the installation and names the fix for each problem; changes nothing.')
    .option('--before-uninstall', 'list only what still needs the controller, and what uninstalling would leave behind')
    .addOption(
      new Option(
        '--node <name>',
        'list only what a drain of this node would wait for, reboot or leave behind',
      ).conflicts('beforeUninstall'),
    )
    .addHelpText('after', HELP);
  addOutputOption(addTemporalOptions(addClusterOptions(command))).action((flags: DoctorFlags) => doctor(flags));
}

const objectsFor = async (features: Features): Promise<KubernetesObject[]> => [
  ...(await controllerObjects({ ...features, temporal: false })),
  ...(features.vms ? [...vmBaselinePolicyObjects(), ...vmControllerObjects()] : []),
];

async function doctor(flags: DoctorFlags): Promise<void> {
  const format = readFormat(flags);
  const findings = await withCluster(flags, async (client, userNamespace) => {
    const installation = await readInstallation(client);
    const forecastDrains = forecasterFor(client, userNamespace, installation);
    const context = { client, installation, userNamespace, forecastDrains, version: readVersion(), nowMs: Date.now() };
    if (flags.node !== undefined) return checkNodeDrain({ ...context, expected: [] }, flags.node);
    if (flags.beforeUninstall) return checkBeforeUninstall({ ...context, expected: await objectsFor(ALL_FEATURES) });
    const expected = installation.isMember
      ? [...vmBaselinePolicyObjects(), ...vmAccessObjects()]
      : await objectsFor(installation.features);
    return diagnose({ ...context, expected }, optionalTemporalConnector(flags));
  });
  const problems = findings.filter(({ status }) => status === 'problem').length;
  process.stdout.write(
    formatOutput({ text: formatFindings(findings, problems), data: { problems, findings } }, format),
  );
  if (problems > 0) process.exitCode = 1;
}

const STATUS_WIDTH = 9;
const CHECK_WIDTH = 16;

function formatFindings(findings: CheckResult[], problems: number): string {
  const indent = ' '.repeat(STATUS_WIDTH + CHECK_WIDTH);
  // Output that is not for a terminal is not wrapped, so that commands can be copied and searched for.
  const wrap = (text: string): string => wrapText(text, terminalWidth(Number.POSITIVE_INFINITY), indent);
  const lines = findings.flatMap((finding) => [
    finding.status.padEnd(STATUS_WIDTH) + `${finding.check} `.padEnd(CHECK_WIDTH) + wrap(finding.message).trimStart(),
    ...('fix' in finding ? [wrap(`Fix: ${finding.fix}`)] : []),
  ]);
  const count = (wanted: string): number => findings.filter(({ status }) => status === wanted).length;
  const summary = `Problems: ${problems}. Skipped checks: ${count('skipped')}. Warnings: ${count('warning')}.`;
  return [...lines, '', summary].join('\n');
}
