/**
 * `spec.serviceTemplate`, which both workload kinds have. Its fields are listed one by one, so that the API server refuses
 * a typo, and those that cannot serve many Services or could capture other traffic, such as `nodePort` and `externalIPs`.
 */
import { z } from 'zod';
import { labelMap } from './label.ts';
import { count, dnsLabel, listByKey, portNumber } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';

const text = z.string().max(253);
const asInService = <S extends z.ZodType>(schema: S) => schema.optional().describe('As in a Service.');

const portSchema = z.object({
  name: dnsLabel.describe('Name of the port, also in the address.'),
  port: portNumber.describe('The port of the load balancer, unless `portRange` replaces it.'),
  protocol: z.enum(['TCP', 'UDP', 'SCTP']).optional().describe('Defaults to TCP.'),
  targetPort: z
    .union([portNumber, z.string().max(15)])
    .optional()
    .describe("Number or name of the pod's port. Defaults to `port` as it is written here."),
  appProtocol: asInService(text),
});

const specSchema = z.object({
  type: z.enum(['LoadBalancer', 'NodePort']).describe("With `NodePort`, the address is that of the pod's node."),
  ports: listByKey(portSchema, 'name').min(1).max(16).describe('The ports of each Service.'),
  allocateLoadBalancerNodePorts: asInService(z.boolean()),
  externalTrafficPolicy: asInService(z.enum(['Cluster', 'Local'])),
  internalTrafficPolicy: asInService(z.enum(['Cluster', 'Local'])),
  ipFamilies: asInService(z.array(z.enum(['IPv4', 'IPv6'])).max(2)),
  ipFamilyPolicy: asInService(z.enum(['SingleStack', 'PreferDualStack', 'RequireDualStack'])),
  loadBalancerClass: asInService(text),
  loadBalancerIP: asInService(text),
  loadBalancerSourceRanges: asInService(z.array(text).max(256)),
});

const rangeSchema = withRules(
  z.object({
    from: portNumber.describe('The first number of the range.'),
    to: portNumber.describe('The last number of the range.'),
  }),
  [
    {
      cel: 'self.from <= self.to',
      message: 'to cannot be less than from.',
      reason: 'FieldValueInvalid',
      fieldPath: '.to',
      isValid: ({ from, to }) => from <= to,
    },
  ],
);

const templateSchema = withRules(
  z.object({
    metadata: z
      .object({
        labels: labelMap.optional().describe('Labels of the Services.'),
        annotations: z
          .record(z.string(), z.string().max(16_384))
          .meta({ maxProperties: 64 })
          .optional()
          .describe('Annotations of the Services, such as those that select or share a load balancer.'),
      })
      .optional()
      .describe('Metadata of the Services.'),
    spec: specSchema.describe('Spec of the Services. Holdfast sets `selector` and `publishNotReadyAddresses`.'),
    portRange: rangeSchema
      .optional()
      .describe(
        'Lets the Services share one load balancer. Each `port` is replaced by a number from this range that no other ' +
          'server of the namespace has. Equal ports get the same number. A Service keeps its numbers if the range changes.',
      ),
    warmUpSeconds: count
      .optional()
      .describe(
        'How long a fleet waits after a new address before it offers the server. Defaults to 180 for a balancer that has ' +
          'only a host name, as on AWS, and otherwise to 0.',
      ),
    whenScaled: z
      .enum(['Delete', 'Retain'])
      .optional()
      .describe(
        'Whether a GameStatefulSet keeps the Service of an ordinal that is scaled in or reserved. Defaults to `Delete`. ' +
          'A GameDeployment ignores it.',
      ),
  }),
  [
    {
      cel: "!has(self.portRange) || self.spec.type == 'LoadBalancer'",
      message: 'portRange needs the type LoadBalancer, because Kubernetes chooses node ports.',
      reason: 'FieldValueInvalid',
      fieldPath: '.portRange',
      isValid: ({ portRange, spec }) => portRange === undefined || spec.type === 'LoadBalancer',
    },
  ],
);

export type ServiceTemplate = z.infer<typeof templateSchema>;

export const serviceTemplate = templateSchema
  .optional()
  .describe(
    'Gives each server a Service that is named like its pod. The annotation `holdfast.dev/address` of the pod has the ' +
      'address of that Service. An edit changes the existing Services, and starts no rollout.',
  );

export const serviceExcludesHostPorts: Rule<{ serviceTemplate?: object; hostPorts?: object[] }> = {
  cel: '!has(self.serviceTemplate) || !has(self.hostPorts) || size(self.hostPorts) == 0',
  message: 'serviceTemplate cannot be used with hostPorts, because a server has one address.',
  reason: 'FieldValueInvalid',
  fieldPath: '.serviceTemplate',
  isValid: (spec) => spec.serviceTemplate === undefined || !spec.hostPorts?.length,
};
