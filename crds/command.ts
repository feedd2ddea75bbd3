/** The Command schema. A Command carries one rollout, release or VM command, so that Kubernetes authorizes it. */
import { z } from 'zod';
import { COMMAND, type HOLDFAST_API_VERSION, HOLDFAST_GROUP } from './api.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { count, objectName, timestamp } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';

const POWER_VERBS = ['start', 'stop', 'restart'] as const;
const VM_VERBS = [...POWER_VERBS, 'migrate', 'abortMigration', 'recover', 'restore', 'undoRestore'] as const;

/** A workload takes these too. */
const REBUILD_VERBS: readonly string[] = ['abort', 'retry'];

/** A Release sends these to the rollouts of its members. */
export const MEMBER_VERBS = ['admit', 'confirm', 'abandon'] as const;

export const COMMAND_VERBS = [
  'pause',
  'resume',
  'skip',
  'retry',
  'abort',
  'promote',
  ...MEMBER_VERBS,
  ...VM_VERBS,
] as const;

const auditSchema = z.object({
  kind: z.string().max(64).optional().describe('Only the objects of this kind, with their hooks and servers.'),
  name: objectName.optional().describe('Only the object of that kind with this name. It may have been deleted.'),
  pod: objectName.optional().describe('Only the entries about this pod.'),
  since: timestamp.optional().describe('Start of the period.'),
  until: timestamp.optional().describe('End of the period, exclusive.'),
  after: z.string().max(64).optional().describe('The `next` of the previous page.'),
  summary: z.boolean().optional().describe('Reduces each hook that has succeeded to one entry.'),
});

export type AuditQuery = z.infer<typeof auditSchema>;

const specShape = z.object({
  target: z
    .object({
      kind: z
        .enum(['GameDeployment', 'GameStatefulSet', 'Deployment', 'ComputeNode', 'Release', 'PlayerGuard', 'Namespace'])
        .describe("Kind of the target. An audit names the Command's own `Namespace`."),
      name: objectName.describe('Name of the target.'),
    })
    .describe('The workload, guard, VM or Release, in the same namespace.'),
  verb: z
    .enum(['audit', ...COMMAND_VERBS])
    .describe(
      'The command. The sender needs it as an RBAC verb on the target. A Release sends `admit`, `confirm` and `abandon` to its members. Those from `start` on are for VMs, and `restart` also for game workloads and guards.',
    ),
  user: z.string().min(1).max(512).describe("The sender's user name, as `kubectl auth whoami` prints it."),
  reason: z.string().max(1024).optional().describe('Recorded with the command.'),
  step: count
    .optional()
    .describe('Rejects the command unless the rollout is at this step, or the Release at this stage, counted from 0.'),
  revision: objectName
    .optional()
    .describe(
      'Rejects the command unless a rollout to this revision is open, or the Release has this version, or the VM has this `metadata.generation`.',
    ),
  version: objectName.optional().describe('Rejects the command unless the Release has this version.'),
  stage: objectName.optional().describe('Rejects the command unless the Release is at the stage of this name.'),
  waitingFor: objectName
    .optional()
    .describe("Rejects the command unless this is the reason of the Release's condition `Ready`."),
  withdraw: z
    .boolean()
    .optional()
    .describe('For `admit`: takes the admission back, so that the rollout waits for another one.'),
  pod: objectName
    .optional()
    .describe(
      'Applies `retry`, `skip` or `abort` only to the lifecycle hooks of this pod, and `restart` only to this server.',
    ),
  podUid: z.string().max(64).optional().describe("For `restart`: leaves that pod's successor alone."),
  inPlace: z.boolean().optional().describe('For `restart` of a whole game workload: keeps the pods.'),
  override: z
    .boolean()
    .optional()
    .describe(
      "For `restart`: also of a Release's member, or of a pod whose guard has halted an update. Also needs `patch` on the target.",
    ),
  skipHook: z.boolean().optional().describe('For `restart` with `force`: the hook gets no last attempt.'),
  mode: z.enum(['Soft', 'Hard']).optional().describe('For a power command: `Hard` cuts the power. Defaults to `Soft`.'),
  gracePeriodSeconds: count.max(3600).optional().describe('For a power command: how long the guest has to shut down.'),
  cd: z.boolean().optional().describe('For `start` and `restart`: boots from the CD of `spec.cdrom`, this one time.'),
  untested: z
    .boolean()
    .optional()
    .describe(
      "For a Release's `restart`: no stage has passed with the root disk, so it does not displace the kept one.",
    ),
  node: objectName
    .optional()
    .describe('For `migrate`: the node to move to. Defaults to the best one. For `recover`: the dead node.'),
  backup: objectName
    .optional()
    .describe(
      'For `recover`: the ComputeNodeBackup for the disks that were on the node. For `restore`: the one that the VM returns to.',
    ),
  restart: z
    .boolean()
    .optional()
    .describe(
      'For `migrate`: reboots a running guest once instead of moving it live. Also needs the RBAC verb `restart`.',
    ),
  force: z
    .boolean()
    .optional()
    .describe(
      'For `abortMigration`: takes the disk back from a target whose node is fenced, and loses any writes there. For `recover`: confirms that the machine of a deleted Node is off. For `restart` of a pod: cuts its players off, and also needs `delete` on it.',
    ),
  audit: auditSchema.optional().describe('For `audit`, which requires it: the entries to read.'),
  notAfter: timestamp
    .optional()
    .describe(
      'The Command expires at this time, if that is earlier than 60 seconds after its creation. Required without `metadata.generateName`, because a GitOps tool may create a named Command again.',
    ),
});

export type AnyCommandSpec = z.infer<typeof specShape>;

/** An audit is delivered to no target, so the code that delivers Commands need not know its kind and verb. */
export type CommandSpec = Omit<AnyCommandSpec, 'target' | 'verb'> & {
  target: { kind: Exclude<AnyCommandSpec['target']['kind'], 'Namespace'>; name: string };
  verb: (typeof COMMAND_VERBS)[number];
};

const IS_VM = "self.target.kind == 'ComputeNode'";
const isVm = ({ target }: CommandSpec): boolean => target.kind === 'ComputeNode';

const WITH_SERVERS: readonly string[] = ['GameDeployment', 'GameStatefulSet', 'PlayerGuard'];
const IS_RESTART = `self.verb == 'restart' && self.target.kind in ${JSON.stringify(WITH_SERVERS)}`;

/** The controller carries these out itself, so they need no Temporal. */
export const isServerRestart = ({ verb, target }: CommandSpec): boolean =>
  verb === 'restart' && WITH_SERVERS.includes(target.kind);

const onlyForRestarts = (field: keyof CommandSpec, needed: keyof CommandSpec): Rule<CommandSpec> => ({
  cel: `!has(self.${field}) || ${IS_RESTART} && has(self.${needed})`,
  message: `The field ${field} applies only to the restart of a server, with the field ${needed}.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || (isServerRestart(spec) && spec[needed] !== undefined),
});

const onlyForWorkloads = (field: keyof CommandSpec): Rule<CommandSpec> => ({
  cel: `!has(self.${field}) || !(${IS_VM})`,
  message: `The field ${field} does not apply to a ComputeNode.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || !isVm(spec),
});

const onlyForReleases = (field: keyof CommandSpec): Rule<CommandSpec> => ({
  cel: `!has(self.${field}) || self.target.kind == 'Release'`,
  message: `The field ${field} applies only to a Release.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || spec.target.kind === 'Release',
});

const onlyForVerbs = (field: keyof CommandSpec, verbs: readonly CommandSpec['verb'][]): Rule<CommandSpec> => ({
  cel: `!has(self.${field}) || self.verb in ${JSON.stringify(verbs)} && !(${IS_RESTART})`,
  message: `The field ${field} applies only to a ComputeNode, with the verb ${verbs.join(' or ')}.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || (verbs.includes(spec.verb) && !isServerRestart(spec)),
});

const specSchema = withRules(specShape as z.ZodType<CommandSpec, CommandSpec>, [
  { cel: 'self == oldSelf', message: 'The spec of a Command is immutable.', reason: 'FieldValueInvalid' },
  {
    cel: `(${IS_RESTART}) || self.target.kind != 'PlayerGuard' && (self.verb in ${JSON.stringify(REBUILD_VERBS)} || (${IS_VM}) == (self.verb in ${JSON.stringify(VM_VERBS)}))`,
    message:
      'A ComputeNode takes start, stop, restart, migrate, abortMigration, recover, restore, undoRestore, abort or retry, a PlayerGuard restart, a workload the rollout verbs, and a game workload also restart.',
    reason: 'FieldValueInvalid',
    fieldPath: '.verb',
    isValid: (spec) =>
      isServerRestart(spec) ||
      (spec.target.kind !== 'PlayerGuard' &&
        (REBUILD_VERBS.includes(spec.verb) || isVm(spec) === VM_VERBS.some((verb) => verb === spec.verb))),
  },
  onlyForRestarts('podUid', 'pod'),
  {
    cel: `!has(self.override) || ${IS_RESTART}`,
    message: 'The field override applies only to the restart of a game workload or a guard.',
    reason: 'FieldValueInvalid',
    fieldPath: '.override',
    isValid: (spec) => spec.override === undefined || isServerRestart(spec),
  },
  onlyForRestarts('skipHook', 'force'),
  {
    cel: `!has(self.inPlace) || ${IS_RESTART} && !has(self.pod) && self.target.kind != 'PlayerGuard'`,
    message: 'The field inPlace applies only to the restart of a whole game workload.',
    reason: 'FieldValueInvalid',
    fieldPath: '.inPlace',
    isValid: (spec) =>
      spec.inPlace === undefined ||
      (isServerRestart(spec) && spec.pod === undefined && spec.target.kind !== 'PlayerGuard'),
  },
  ...(['step', 'revision'] as const).map(
    (field): Rule<CommandSpec> => ({
      cel: `!has(self.${field}) || !(${IS_RESTART})`,
      message: `The field ${field} does not apply to the verb restart.`,
      reason: 'FieldValueInvalid',
      fieldPath: `.${field}`,
      isValid: (spec) => spec[field] === undefined || !isServerRestart(spec),
    }),
  ),
  ...(['step', 'pod'] as const).map(onlyForWorkloads),
  {
    ...onlyForWorkloads('revision'),
    message: 'For a ComputeNode, the field revision applies only to the verbs abort and restart.',
    cel: `!has(self.revision) || !(${IS_VM}) || self.verb in ['abort', 'restart']`,
    isValid: (spec) => spec.revision === undefined || !isVm(spec) || ['abort', 'restart'].includes(spec.verb),
  },
  ...(['version', 'stage', 'waitingFor'] as const).map(onlyForReleases),
  {
    cel: '!has(self.version) || !has(self.revision) || self.version == self.revision',
    message: 'The fields version and revision must be equal if both are set.',
    reason: 'FieldValueInvalid',
    fieldPath: '.revision',
    isValid: ({ version, revision }) => version === undefined || revision === undefined || version === revision,
  },
  {
    cel: "!has(self.pod) || self.target.kind != 'Release'",
    message: 'The field pod does not apply to a Release.',
    reason: 'FieldValueInvalid',
    fieldPath: '.pod',
    isValid: ({ pod, target }) => pod === undefined || target.kind !== 'Release',
  },
  {
    cel: `!(self.verb in ${JSON.stringify(MEMBER_VERBS)}) || (self.target.kind != 'Release' && has(self.revision))`,
    message: 'The verbs admit, confirm and abandon are for workloads, and need a revision.',
    reason: 'FieldValueInvalid',
    fieldPath: '.verb',
    isValid: ({ verb, target, revision }) =>
      !MEMBER_VERBS.some((each) => each === verb) || (target.kind !== 'Release' && revision !== undefined),
  },
  {
    ...onlyForVerbs('withdraw', ['admit']),
    message: 'The field withdraw applies only to the verb admit.',
  },
  ...(['mode', 'gracePeriodSeconds'] as const).map((field) => onlyForVerbs(field, POWER_VERBS)),
  {
    cel: "has(self.audit) == (self.verb == 'audit') && has(self.audit) == (self.target.kind == 'Namespace')",
    message: 'The verb audit, the field audit and a target of the kind Namespace are valid only together.',
    reason: 'FieldValueInvalid',
    fieldPath: '.audit',
    isValid: ({ audit, verb, target }: AnyCommandSpec) =>
      [verb === 'audit', target.kind === 'Namespace'].every((is) => is === (audit !== undefined)),
  },
  onlyForVerbs('cd', ['start', 'restart']),
  onlyForVerbs('untested', ['restart']),
  onlyForVerbs('node', ['migrate', 'recover']),
  onlyForVerbs('restart', ['migrate']),
  onlyForVerbs('backup', ['recover', 'restore']),
  {
    cel: `!has(self.force) || self.verb in ['abortMigration', 'recover'] || ${IS_RESTART} && has(self.pod)`,
    message: 'The field force applies only to the verbs abortMigration and recover, and to the restart of one pod.',
    reason: 'FieldValueInvalid',
    fieldPath: '.force',
    isValid: (spec) =>
      spec.force === undefined ||
      ['abortMigration', 'recover'].includes(spec.verb) ||
      (isServerRestart(spec) && spec.pod !== undefined),
  },
]);

const runId = z.string().max(64);

const deliverySchema = z.object({
  workflowId: z.string().max(1024).describe('ID of the workflow.'),
  runId: runId.describe('The run that gets the command.'),
  firstRunId: runId.describe('The run that it continues, or the same run.'),
});

const statusSchema = z.object({
  phase: z.enum(['Pending', 'Applied', 'Rejected', 'Expired']).optional().describe('All but `Pending` are final.'),
  reason: z.string().max(64).optional().describe('Why the Command was rejected or has expired, as one word.'),
  message: z.string().max(4096).optional().describe('What the command did, or why it did nothing.'),
  targetUid: z.string().max(64).optional().describe('UID of the target.'),
  revision: objectName.optional().describe('The update revision of the rollout that got the command.'),
  sequence: z
    .int()
    .min(0)
    .optional()
    .describe(
      "For a VM: the request's number in `status.power.sequence`, `status.migration.sequence` or `status.recovery.sequence`.",
    ),
  deliveries: z
    .array(deliverySchema)
    .max(3)
    .optional()
    .describe('The workflow runs that get the command. Each is stored first, so that no command acts twice.'),
  page: z
    .string()
    .max(1_048_576)
    .optional()
    .describe(
      'For `audit`: JSON with `entries`, and `next` unless it is the last page. The Command is deleted after 10 seconds.',
    ),
  completionTime: timestamp.optional().describe('Time at which the phase became final.'),
});

export type Delivery = z.infer<typeof deliverySchema>;
export type CommandStatus = z.infer<typeof statusSchema>;
export type Command = CustomResource<typeof COMMAND.kind, CommandSpec, CommandStatus, typeof HOLDFAST_API_VERSION>;

export const commandDefinition: KindDefinition = {
  ...COMMAND,
  group: HOLDFAST_GROUP,
  description:
    'Command sends one command to a rollout, a game server, a Release or a VM, under the name and the permissions of its creator.',
  spec: specSchema,
  status: statusSchema,
  hasScale: false,
  columns: [
    { name: 'KIND', type: 'string', jsonPath: '.spec.target.kind' },
    { name: 'TARGET', type: 'string', jsonPath: '.spec.target.name' },
    { name: 'VERB', type: 'string', jsonPath: '.spec.verb' },
    { name: 'USER', type: 'string', jsonPath: '.spec.user' },
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: '.status.message', priority: 1 },
  ],
};
