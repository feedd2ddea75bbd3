/** The PlayerGuard schema. A guard makes the pods of plain Deployments and StatefulSets wait for their players. */

import { z } from 'zod';
import { type HOLDFAST_API_VERSION, HOLDFAST_GROUP, MAX_GUARD_SERVERS, PLAYER_GUARD } from './api.ts';
import { conditionSchema } from './condition.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { hookStepSchema } from './hook-step.ts';
import { activePullSchema } from './image-loader.ts';
import { PLAYERS_RULES, playersShape } from './players.ts';
import { count, listByKey, objectName, observedGeneration, timestamp } from './primitives.ts';
import { declaredPort } from './provider.ts';
import { withRules } from './rule.ts';
import { namesALabel, objectSelectorSchema, selectorShape } from './selector.ts';
import { UNOBSERVED_STATUS } from './workload-status.ts';
import { backupOnStop } from './worlds.ts';

const playersSchema = playersShape.omit({ leaveServices: true }).extend({
  port: declaredPort.describe('The number of a port at the address of the pod, or a name that a container declares.'),
  containers: playersShape.shape.containers.describe(
    'The containers that players depend on. Nobody is waited for once all of them have stopped.',
  ),
  maxWaitSeconds: playersShape.shape.maxWaitSeconds.describe(
    'The longest that an update, a scale-in or a drain waits for the players of one server. Then your hook runs again, ' +
      'and the game is stopped even if that fails. By default there is no limit.',
  ),
  queryWhen: z
    .enum(['Always', 'StopPending'])
    .optional()
    .describe(
      '`Always`, the default, asks each server every 10 seconds. `StopPending` asks only while something waits to stop ' +
        'it, for a game that sleeps while it is empty and wakes at any connection.',
    ),
});

const specShape = z.object({
  selector: withRules(selectorShape, [namesALabel]).describe(
    'Selects pods of Deployments and StatefulSets in this namespace. Use labels that stay the same in an update.',
  ),
  players: withRules(playersSchema, PLAYERS_RULES)
    .optional()
    .describe('How to ask a server for its players. Without it, only `preDeleteHook` says when a server may stop.'),
  preDeleteHook: hookStepSchema
    .optional()
    .describe('Runs when something wants to stop a server, and again after its last player has left.'),
  backupOnStop,
  dependencies: z
    .array(
      z.object({
        selector: withRules(objectSelectorSchema, [namesALabel]).describe(
          'Selects pods of Deployments and StatefulSets in this namespace.',
        ),
      }),
    )
    .min(1)
    .max(8)
    .optional()
    .describe(
      'Other pods that the players need, such as a router or a tunnel. Their stops wait until the servers are empty.',
    ),
});

const specSchema = withRules(specShape, [
  {
    cel: 'has(self.players) || has(self.preDeleteHook)',
    message: 'Set players, preDeleteHook or both, or the guard has nothing to wait for.',
    reason: 'FieldValueRequired',
    isValid: ({ players, preDeleteHook }) => (players ?? preDeleteHook) !== undefined,
  },
]);

const waitSchema = z.object({
  cause: z
    .enum(['Update', 'ScaleIn', 'Drain', 'Deletion'])
    .describe('What waits: `Update`, which includes a restart, `ScaleIn`, `Drain`, or a `Deletion` by a user.'),
  dependency: objectName
    .optional()
    .describe("The pod of `spec.dependencies` whose stop waits. Absent for the server's own."),
  for: z.enum(['Players', 'Hook']).describe('What it waits for: `Players` or the `Hook`.'),
  since: timestamp.describe('Time at which the wait began.'),
  hookRun: objectName.describe('The HookRun of this wait.'),
});

const serverSchema = z.object({
  pod: objectName.describe('Name of the pod.'),
  state: z
    .enum(['starting', 'empty', 'occupied', 'silent'])
    .optional()
    .describe("The pod's label `holdfast.dev/players`. Absent if the server has not been asked."),
  players: count.optional().describe('Number of players in its last answer.'),
  waiting: waitSchema.optional().describe('Absent if nothing waits to stop the server.'),
});

const templateHash = z.string().max(16).describe("A hash of the template of the pod's workload.");

const stoppingSchema = z.object({
  pod: objectName.describe('Name of the pod.'),
  uid: z.string().max(64).describe('UID of the pod.'),
  since: timestamp.describe('Start of its grace period.'),
  until: timestamp.describe('End of that period.'),
  template: templateHash,
});

const lostSaveSchema = z.object({
  reason: z.string().max(64).describe('`KilledAfterGracePeriod` or `SaveFailed`.'),
  message: z.string().max(4096).describe('What has happened, and to which pod.'),
  template: templateHash,
});

const MAX_NODES = 5_000;
const nodeNames = z.array(objectName).max(MAX_NODES);
const image = z.string().max(1024).describe('The image.');
const pullError = z.string().max(4096).describe('The latest error.');

const pullSchema = z.object({
  id: z.string().max(16).describe('A hash of `images` and `podSpec`.'),
  images: z
    .array(z.object({ image, imagePullPolicy: z.string().max(16).optional().describe('That of its container.') }))
    .max(256)
    .describe('The new images of the template.'),
  podSpec: z.string().max(65_536).describe('The fields of the template that affect a pull, as JSON.'),
  user: count.optional().describe('The user of the pull pods.'),
  nodes: nodeNames.describe('The nodes that need the images.'),
  loaded: nodeNames.optional().describe('The nodes that have pulled them.'),
  active: z.array(activePullSchema).max(100).optional().describe('The nodes that are pulling.'),
  failed: z
    .array(
      z.object({
        node: objectName.describe('Name of the node.'),
        image: image.optional(),
        message: pullError,
        time: timestamp.describe('Time of the failure.'),
      }),
    )
    .max(MAX_NODES)
    .optional()
    .describe('The nodes whose last pull has failed.'),
  refused: z
    .object({ nodes: nodeNames.describe('Their names.'), message: pullError })
    .optional()
    .describe('The nodes whose pull pods were refused. Their updates go on.'),
});

const statusSchema = z.object({
  observedGeneration,
  conditions: listByKey(conditionSchema, 'type')
    .max(64)
    .optional()
    .describe(
      '`Protected`, and `NeedsAttention` while there is something to correct. `Prewarming` while an update waits for an image. `StartBlocked`, `WorldOnDrainedNode` and `BackupFailed` are those of a game workload.',
    ),
  pods: count.optional().describe('Number of pods that this guard protects.'),
  players: count.optional().describe('Number of players on all of them. Absent if none has answered.'),
  waiting: z.string().max(64).optional().describe('The causes of all waits, separated by commas.'),
  servers: z
    .array(serverSchema)
    .max(MAX_GUARD_SERVERS)
    .optional()
    .describe(`The first ${MAX_GUARD_SERVERS} servers. Those with a wait come first.`),
  stopping: z
    .array(stoppingSchema)
    .max(MAX_GUARD_SERVERS)
    .optional()
    .describe('The worlds that may be saving. Updates wait for them.'),
  lostSave: lostSaveSchema
    .optional()
    .describe('A world that may not have saved. Updates wait until its workload has a new template.'),
  pulls: z.array(pullSchema).max(MAX_GUARD_SERVERS).optional().describe('The images that updates wait for.'),
});

export type GuardPull = z.infer<typeof pullSchema>;
export type GuardWait = z.infer<typeof waitSchema>;
export type GuardedServer = z.infer<typeof serverSchema>;
type PlayerGuardSpec = z.infer<typeof specSchema>;
export type PlayerGuardStatus = z.infer<typeof statusSchema>;
export type PlayerGuard = CustomResource<
  typeof PLAYER_GUARD.kind,
  PlayerGuardSpec,
  PlayerGuardStatus,
  typeof HOLDFAST_API_VERSION
>;

const ATTENTION = '.status.conditions[?(@.type=="NeedsAttention")]';

export const playerGuardDefinition: KindDefinition = {
  ...PLAYER_GUARD,
  group: HOLDFAST_GROUP,
  // The name is the value of a label.
  maxNameLength: 63,
  description:
    'PlayerGuard makes updates, restarts, scale-ins and drains of a plain Deployment or StatefulSet wait until its game server is empty.',
  spec: specSchema,
  status: statusSchema.default(UNOBSERVED_STATUS),
  hasScale: false,
  columns: [
    { name: 'PROTECTED', type: 'string', jsonPath: '.status.conditions[?(@.type=="Protected")].status' },
    { name: 'PODS', type: 'integer', jsonPath: '.status.pods' },
    { name: 'PLAYERS', type: 'integer', jsonPath: '.status.players' },
    { name: 'WAITING', type: 'string', jsonPath: '.status.waiting' },
    { name: 'ATTENTION', type: 'string', jsonPath: `${ATTENTION}.reason` },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: `${ATTENTION}.message`, priority: 1 },
  ],
};
