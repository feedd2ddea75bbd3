/** `spec.hostPorts`, which both workload kinds have. */
import { z } from 'zod';
import { dnsLabel, listByKey } from './primitives.ts';
import { withRules } from './rule.ts';

const portNumber = z.int32().min(1).max(65_535);

const rangeSchema = withRules(
  z.object({
    name: dnsLabel.describe("Name of a port in the template's `containers`. Kubernetes maps no port of a sidecar."),
    from: portNumber.describe('The first number of the range.'),
    to: portNumber.describe('The last number of the range.'),
    passthrough: z
      .boolean()
      .optional()
      .describe(
        "If true, the pod's number also replaces the `containerPort`, in the container's probes too. The server must " +
          'listen on the number in the variable `CONTAINER_PORT_<NAME>`. The range must not include another port of ' +
          'the pod. Defaults to false.',
      ),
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

export type HostPortRange = z.infer<typeof rangeSchema>;

export const hostPorts = withRules(listByKey(rangeSchema, 'name').max(16), [
  {
    cel: 'self.all(a, self.all(b, a.name == b.name || a.to < b.from || b.to < a.from))',
    message: 'The ranges must not overlap.',
    reason: 'FieldValueInvalid',
    isValid: (ranges) => ranges.every((a) => ranges.every((b) => a.name === b.name || a.to < b.from || b.to < a.from)),
  },
])
  .optional()
  .describe(
    'Container ports that get a port of their node. Each new pod gets a number from the range, as `hostPort` and in ' +
      'the variable `HOST_PORT_<NAME>`. The annotation `holdfast.dev/address` has the numbers and the addresses of the ' +
      'node. A change affects only new pods. Cannot be used with `hostNetwork`.',
  );
