/** `spec.players`, which both workload kinds have. */
import { z } from 'zod';
import { withRules } from './rule.ts';

/** The name or the `containerPort` of a port that a container declares. */
export const declaredPort = z.union([z.int32().min(1).max(65_535), z.string().min(1).max(15)]);

const playersShape = z.object({
  protocol: z
    .enum(['A2S', 'Minecraft', 'Quake3', 'Teeworlds', 'HTTP'])
    .describe('The query that the game answers. `Minecraft` and `HTTP` use TCP, and the others UDP.'),
  port: declaredPort.describe('Name or number of a port that a container of the template declares.'),
  path: z
    .string()
    .max(1024)
    .regex(/^\/[!-~]*$/)
    .optional()
    .describe('For `HTTP`: the path of the GET request. Defaults to `/players`.'),
  jsonPath: z
    .string()
    .max(256)
    .optional()
    .describe(
      'For `HTTP`: where the count is in the response, such as `{.online}`. By default the response is a number, or ' +
        'an object with the field `players` or `count`.',
    ),
  containers: z
    .array(z.string().min(1).max(63))
    .min(1)
    .max(16)
    .optional()
    .describe(
      'The containers that players depend on. An update that restarts only others waits neither for players nor for a ' +
        'pre-update or pre-delete hook. Defaults to all containers, because a sidecar can be a proxy.',
    ),
  maxWaitSeconds: z
    .int32()
    .min(1)
    .optional()
    .describe(
      'The longest that an update, a scale-in or a drain waits for the players of one server. Then your hook runs again, ' +
        "and the players are cut off. It does not end a matchmaker's claim. By default there is no limit.",
    ),
  leaveServices: z
    .boolean()
    .optional()
    .describe(
      'Makes a pod unready while it waits for its players, within `maxUnavailable`, so that Services send new players ' +
        'elsewhere. Defaults to false, because some load balancers end the connections of an unready pod.',
    ),
});

export type PlayersSpec = z.infer<typeof playersShape>;

export const players = withRules(playersShape, [
  {
    cel: "self.protocol == 'HTTP' || !(has(self.path) || has(self.jsonPath))",
    message: 'path and jsonPath need the protocol HTTP.',
    reason: 'FieldValueInvalid',
    isValid: ({ protocol, path, jsonPath }) => protocol === 'HTTP' || (path ?? jsonPath) === undefined,
  },
])
  .optional()
  .describe(
    'How to ask a server for its players. A pod is then available only while its game answers. Updates, scale-ins and ' +
      'drains take empty servers first and wait for the others, and a fleet offers only empty servers.',
  );
