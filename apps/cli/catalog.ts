/** The commands, as `holdfast --help` lists them. Their modules are slow to load, so each is imported only when needed. */
import type { Command } from 'commander';

export interface CommandModule {
  /** The commands that the module adds, in that order. One without a summary is hidden. */
  summaries: Readonly<Record<string, string | undefined>>;
  load(): Promise<(program: Command) => void>;
}

const EVERYDAY: readonly CommandModule[] = [
  {
    summaries: { get: 'List workloads, guards, Releases and VMs, or show one in detail' },
    load: async () => (await import('./get.ts')).addGetCommand,
  },
  {
    summaries: { status: 'Follow a rollout until it completes, pauses or fails' },
    load: async () => (await import('./status.ts')).addStatusCommand,
  },
  {
    summaries: { plan: 'Show which pods and VMs an apply would restart' },
    load: async () => (await import('./plan/command.ts')).addPlanCommand,
  },
  {
    summaries: { set: 'Change the images of a workload' },
    load: async () => (await import('./template-commands.ts')).addTemplateCommands,
  },
  {
    summaries: { restart: 'Restart a workload, or one server' },
    load: async () => (await import('./restart.ts')).addRestartCommand,
  },
  {
    summaries: { dashboard: 'Serve a live web page of workloads, Releases and VMs' },
    load: async () => (await import('./dashboard.ts')).addDashboardCommand,
  },
];

const ROLLOUTS: readonly CommandModule[] = [
  {
    summaries: {
      pause: 'Pause a rollout at its current step',
      resume: 'Resume a paused rollout',
      skip: 'Skip the current hook or pause',
      retry: 'Retry what failed, or restart an aborted rollout',
      abort: 'Return all pods to the stable revision',
      promote: 'Skip all remaining steps',
    },
    load: async () => (await import('./rollout-commands.ts')).addRolloutCommands,
  },
  {
    summaries: { rollback: 'Restore an earlier revision' },
    load: async () => (await import('./rollback.ts')).addRollbackCommand,
  },
  {
    summaries: { history: 'List revisions and the outcomes of their rollouts' },
    load: async () => (await import('./history.ts')).addHistoryCommand,
  },
  {
    summaries: { audit: 'List rollouts, commands and hooks in order of time' },
    load: async () => (await import('./audit/command.ts')).addAuditCommand,
  },
];

const FLEETS_AND_VMS: readonly CommandModule[] = [
  {
    summaries: { claim: 'Claim a free game server for a match', unclaim: 'End a claim' },
    load: async () => (await import('./claims.ts')).addClaimCommands,
  },
  {
    summaries: { vm: 'Start, stop, move, restore or connect to a VM' },
    load: async () => (await import('./compute-node/command.ts')).addVmCommand,
  },
];

const BACKUPS: readonly CommandModule[] = [
  {
    summaries: { backup: "Back up a game's volume" },
    load: async () => (await import('./worlds/backup.ts')).addBackupCommand,
  },
  {
    summaries: { restore: "Return a game's volume to a backup" },
    load: async () => (await import('./worlds/restore.ts')).addRestoreCommand,
  },
  {
    summaries: { move: 'Move the worlds on local volumes off a node' },
    load: async () => (await import('./worlds/move.ts')).addMoveCommand,
  },
  {
    summaries: { unlock: 'Let pods start on a volume that a backup has locked' },
    load: async () => (await import('./worlds/unlock.ts')).addUnlockCommand,
  },
  {
    summaries: { forget: 'Remove a backup from its repository' },
    load: async () => (await import('./compute-node/backups.ts')).addForgetCommand,
  },
];

const SETUP: readonly CommandModule[] = [
  {
    summaries: { install: 'Apply the CRDs and RBAC, and prepare Temporal' },
    load: async () => (await import('./install.ts')).addInstallCommand,
  },
  {
    summaries: { doctor: 'Check the installation, and name the fix for each problem' },
    load: async () => (await import('./doctor.ts')).addDoctorCommand,
  },
  {
    summaries: { 'remove-finalizers': 'Let deletions end while no controller runs' },
    load: async () => (await import('./remove-finalizers.ts')).addRemoveFinalizersCommand,
  },
  {
    summaries: { 'argocd-config': 'Print health checks and actions for Argo CD' },
    load: async () => (await import('./argocd.ts')).addArgoCdConfigCommand,
  },
  {
    summaries: { completion: 'Print a completion script for bash, zsh or fish' },
    load: async () => (await import('./completion/command.ts')).addCompletionCommand,
  },
];

const SERVERS: readonly CommandModule[] = [
  {
    summaries: { controller: 'Run the operator and its Temporal workers' },
    load: async () => (await import('./controller.ts')).addControllerCommand,
  },
  {
    summaries: { admission: 'Serve the admission webhooks' },
    load: async () => (await import('./admission.ts')).addAdmissionCommand,
  },
  {
    summaries: { allocator: "Serve Agones' allocation protocol to matchmakers" },
    load: async () => (await import('./allocator.ts')).addAllocatorCommand,
  },
  {
    summaries: { 'argocd-watcher': 'End Argo CD syncs that a later commit supersedes' },
    load: async () => (await import('./argocd.ts')).addArgoCdWatcherCommand,
  },
  { summaries: { setup: undefined }, load: async () => (await import('./setup.ts')).addSetupCommand },
  { summaries: { 'end-job': undefined }, load: async () => (await import('./setup.ts')).addEndJobCommand },
];

export const HELP_GROUP = 'Setup:';

/** By heading. */
export const CATALOG: Readonly<Record<string, readonly CommandModule[]>> = {
  'Everyday commands:': EVERYDAY,
  'Rollouts:': ROLLOUTS,
  'Game servers and VMs:': FLEETS_AND_VMS,
  'Backups:': BACKUPS,
  [HELP_GROUP]: SETUP,
  'Servers that run in the cluster:': SERVERS,
};
