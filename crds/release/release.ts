/** The Release schema. A Release takes one version through many workloads and clusters, in stages. */
import { z } from 'zod';
import { type HOLDFAST_API_VERSION, HOLDFAST_GROUP, RELEASE } from '../api.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { dnsLabel, hostAndPort, listByKey, objectName } from '../primitives.ts';
import { withRules } from '../rule.ts';
import { UNOBSERVED_STATUS } from '../workload-status.ts';
import { LOCAL_CLUSTER, MAX_CLUSTERS, MAX_STAGES } from './constants.ts';
import { stageSchema } from './stage.ts';
import { type ReleaseStatus, releaseStatusSchema } from './status.ts';

const clusterSchema = withRules(
  z.object({
    name: dnsLabel.describe('The name by which stages refer to the cluster.'),
    kubeconfigSecret: objectName.describe(
      "A Secret in the Release's namespace. Its key `kubeconfig` has a kubeconfig with an inline token or certificate.",
    ),
    hosts: z
      .array(hostAndPort)
      .min(1)
      .max(4)
      .optional()
      .describe(
        "The only hosts that the kubeconfig's `server` and `proxy-url` may have, each with its port unless that is the scheme's default. If unset, they are those of the first kubeconfig that has worked.",
      ),
    namespace: dnsLabel.optional().describe("The namespace of the members there. Defaults to the Release's."),
  }),
  [
    {
      cel: `self.name != '${LOCAL_CLUSTER}'`,
      message: `The name ${LOCAL_CLUSTER} is reserved for the cluster of the Release.`,
      reason: 'FieldValueInvalid',
      fieldPath: '.name',
      isValid: ({ name }) => name !== LOCAL_CLUSTER,
    },
  ],
);

const specSchema = z.object({
  version: z
    .string()
    .max(63)
    .regex(/^[A-Za-z0-9][-A-Za-z0-9_.+]*$/)
    .describe(
      'Members are admitted once their annotation `holdfast.dev/version` equals this. A new value starts again at ' +
        'the first stage.',
    ),
  clusters: listByKey(clusterSchema, 'name')
    .max(MAX_CLUSTERS)
    .optional()
    .describe('Other clusters that have members. Each runs its own Holdfast.'),
  stages: z
    .array(stageSchema)
    .min(1)
    .max(MAX_STAGES)
    .describe(
      'The stages, in order. A rollback takes the last one first. A member belongs to the first one that matches it.',
    ),
});

export type ReleaseSpec = z.infer<typeof specSchema>;
export type ReleaseCluster = z.infer<typeof clusterSchema>;
export type Release = CustomResource<typeof RELEASE.kind, ReleaseSpec, ReleaseStatus, typeof HOLDFAST_API_VERSION>;

const READY = '.status.conditions[?(@.type=="Ready")]';

export const releaseDefinition: KindDefinition = {
  ...RELEASE,
  group: HOLDFAST_GROUP,
  // Members name their Release in a label.
  maxNameLength: 63,
  description:
    'Release takes one version through the workloads and VMs that have the label holdfast.dev/release with its name, in stages.',
  spec: withRules(specSchema, [
    {
      cel: 'self.stages.all(a, self.stages.exists_one(b, a.name == b.name))',
      message: 'Each stage needs a name of its own.',
      reason: 'FieldValueInvalid',
      fieldPath: '.stages',
      isValid: ({ stages }) => new Set(stages.map(({ name }) => name)).size === stages.length,
    },
  ]),
  status: releaseStatusSchema.default(UNOBSERVED_STATUS),
  hasScale: false,
  columns: [
    { name: 'VERSION', type: 'string', jsonPath: '.status.version' },
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase' },
    { name: 'STAGE', type: 'string', jsonPath: '.status.currentStage' },
    { name: 'REASON', type: 'string', jsonPath: `${READY}.reason` },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: `${READY}.message`, priority: 1 },
  ],
};
