/** `spec.config` and `status.config`, which both workload kinds have. */
import { z } from 'zod';
import { MAX_CONFIG_MAPS, MAX_IMPLICIT_CONFIG_MAPS } from './api.ts';
import { count } from './primitives.ts';

/** A ConfigMap that never stops changing must not hold up the template for good. */
export const MAX_SETTLE_SECONDS = 60;

const configMap = z
  .string()
  .max(253)
  .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
  .describe("Name of a ConfigMap in the workload's namespace, which the template uses.");

const hash = z
  .string()
  .max(16)
  .regex(/^[0-9a-f]{16}$/);

const reload = z
  .boolean()
  .optional()
  .describe(
    'If true, an in-place update changes the mounted files under the running process. A container that gets ' +
      'variables or `subPath` files from the ConfigMap still restarts. Defaults to false.',
  );

const sourceSchema = z.object({
  configMap,
  reload,
  settleSeconds: count
    .max(MAX_SETTLE_SECONDS)
    .optional()
    .describe(
      'Lengthens the wait for the rest of an apply, for a tool that writes this ConfigMap and the workload far apart. ' +
        'The longest value in the list counts.',
    ),
  rollback: z
    .object({
      to: hash.describe('Hash of the earlier content.'),
      from: hash.optional().describe("Hash of the ConfigMap's content at the rollback. Absent if it did not exist."),
      generation: count.describe("The workload's generation before the rollback, which identifies it."),
      podSpec: z
        .string()
        .max(16)
        .optional()
        .describe(
          'Set if the entry exists only for the rollback, which then also ends once the pod spec no longer has this hash.',
        ),
    })
    .optional()
    .describe('Written by `holdfast rollback`. Pods get an earlier content until the ConfigMap is edited again.'),
});

/** The list is atomic, so that the next apply of a manifest undoes a rollback here as it does in the template. */
export const config = z
  .array(sourceSchema)
  .max(MAX_CONFIG_MAPS)
  .optional()
  .describe(
    'ConfigMaps whose content belongs to the revision. An edit of one starts a rollout, and each pod gets a copy of ' +
      "its revision's content. Adding or removing an entry needs new pods.",
  );

const contentSchema = z.object({
  configMap,
  reload,
  hash: hash.optional().describe('Hash of the content that `updateRevision` gets. Absent if there is a problem.'),
  bytes: count.optional().describe('Size of that content.'),
  isRolledBack: z
    .boolean()
    .optional()
    .describe("True while a rollback gives pods an earlier content instead of the ConfigMap's current one."),
  endedRollback: count.optional().describe('The `generation` of the rollback that an edit of the ConfigMap has ended.'),
});

export const configStatusSchema = z.object({
  specHash: z.string().max(16).describe('Identifies the spec for which the ConfigMaps were read.'),
  contents: z.array(contentSchema).max(MAX_CONFIG_MAPS).describe('One entry for each of `spec.config`.'),
  implicit: z
    .array(contentSchema)
    .max(MAX_IMPLICIT_CONFIG_MAPS)
    .optional()
    .describe("The template's other ConfigMaps that belong to the revision, because of canary steps or a Release."),
  problem: z.string().max(2048).optional().describe('Why a ConfigMap cannot be used.'),
  isChanging: z
    .boolean()
    .optional()
    .describe(
      'True while Holdfast briefly waits for further edits, so that one apply of several objects starts one rollout.',
    ),
});

export type ConfigSource = z.infer<typeof sourceSchema>;
export type ContentStatus = z.infer<typeof contentSchema>;
export type ConfigStatus = z.infer<typeof configStatusSchema>;
