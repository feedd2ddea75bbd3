/** Assembles the `holdfast` commands. */
import type { Command } from 'commander';
import { addAdmissionCertificateCommand, addAdmissionCommand } from './admission.ts';
import { addAllocatorCommand } from './allocator.ts';
import { addArgoCdConfigCommand, addArgoCdWatcherCommand } from './argocd.ts';
import { addAuditCommand } from './audit/command.ts';
import { addClaimCommands } from './claims.ts';
import { rejectForeignCommand } from './command-hints.ts';
import { addCompletionCommand, COMPLETE_COMMAND, printCandidates } from './completion/command.ts';
import { addVmCommand } from './compute-node/command.ts';
import { addControllerCommand } from './controller.ts';
import { addConvertCommand } from './convert.ts';
import { addDashboardCommand } from './dashboard.ts';
import { addDoctorCommand } from './doctor.ts';
import { addGetCommand } from './get.ts';
import { addHistoryCommand } from './history.ts';
import { addInstallCommand } from './install.ts';
import { addPlanCommand } from './plan/command.ts';
import { createProgram, reportingFailures } from './program.ts';
import { addRollbackCommand } from './rollback.ts';
import { addRolloutCommands } from './rollout-commands.ts';
import { addSetupCommand } from './setup.ts';
import { addStatusCommand } from './status.ts';
import { addTemplateCommands } from './template-commands.ts';

/** Builds the program with all commands, without parsing arguments or running anything. */
export function buildProgram(): Command {
  const program = createProgram();
  addControllerCommand(program);
  addAdmissionCommand(program);
  addAdmissionCertificateCommand(program);
  addAllocatorCommand(program);
  addSetupCommand(program);
  addInstallCommand(program);
  addDoctorCommand(program);
  addGetCommand(program);
  addStatusCommand(program);
  addPlanCommand(program);
  addTemplateCommands(program);
  addRolloutCommands(program);
  addHistoryCommand(program);
  addAuditCommand(program);
  addRollbackCommand(program);
  addClaimCommands(program);
  addConvertCommand(program);
  addVmCommand(program);
  addDashboardCommand(program);
  addArgoCdConfigCommand(program);
  addArgoCdWatcherCommand(program);
  addCompletionCommand(program);
  return program;
}

/** Parses `argv`, runs the command and sets the exit code. */
export function runCommand(argv: readonly string[]): Promise<void> {
  return reportingFailures(async () => {
    const program = buildProgram();
    // Otherwise the program takes `--version` wherever it stands, prints its own version and exits with code 0.
    const command = program.commands.find((each) => each.name() === argv[2]);
    if (command?.options.some(({ long }) => long === '--version')) program.enablePositionalOptions();
    rejectForeignCommand(
      argv.slice(2),
      program.commands.map((each) => each.name()),
    );
    // An unfinished command line must not be parsed, or its flags would take effect.
    if (argv[2] === COMPLETE_COMMAND) await printCandidates(program, argv.slice(3));
    else await program.parseAsync(argv);
  });
}
