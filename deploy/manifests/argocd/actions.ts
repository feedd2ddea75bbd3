/** Argo CD's resource actions, in Lua. Each creates a Command, so none edits an object that Git owns. */
import { APPROVING_VERBS } from '../../../core/rollout/approval.ts';
import { ROLLOUT_COMMANDS } from '../../../core/rollout/types.ts';
import { COMMAND, HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { CommandSpec } from '../../../crds/command.ts';
import { lua, OBJECT_HELPERS, toLuaString } from './lua.ts';

type Verb = CommandSpec['verb'];

interface ActionSet {
  /** Lua statements that run before `enabledIf`. */
  prelude: string;
  /** A Lua expression for each verb. */
  enabledIf: Partial<Record<Verb, string>>;
  /** Lua statements that bind the Command to the position that Argo CD sees. */
  pin?: string;
  /** A Lua expression. Argo CD sees the newest revision, which the person who clicks may not have seen. */
  followsUnapproved?: string;
}

/** The format of `resource.customizations.actions.*` in argocd-cm. */
export interface ResourceActions {
  mergeBuiltinActions: true;
  'discovery.lua': string;
  definitions: { name: string; 'action.lua': string }[];
}

const BY_STATUS_COMMANDS: ActionSet = {
  prelude: lua`
  local offered = {}
  for _, verb in ipairs((status.commands or {}).verbs or {}) do
    offered[verb] = true
  end
  `,
  enabledIf: Object.fromEntries(ROLLOUT_COMMANDS.map((verb) => [verb, `offered.${verb}`])),
};

export const GAME_WORKLOAD_ACTIONS: ActionSet = {
  ...BY_STATUS_COMMANDS,
  pin: lua`
  command.spec.step = (status.commands or {}).step
  command.spec.revision = (status.commands or {}).revision
  `,
  followsUnapproved: '(status.canary or {}).followsUnapproved',
};

export const RELEASE_ACTIONS: ActionSet = {
  ...BY_STATUS_COMMANDS,
  pin: lua`
  command.spec.version = status.version
  command.spec.stage = status.currentStage
  `,
  followsUnapproved: 'status.followsUnapproved',
};

/**
 * A Deployment has no `status.commands`, and Lua cannot parse its record. So this repeats the rules of
 * core/outcome/commands.ts.
 */
export const DEPLOYMENT_ACTIONS: ActionSet = {
  // The record of a completed rollout stays while its traffic is handed over.
  prelude: lua`
  if not conditions.RolloutState and not (obj.metadata.annotations or {})["holdfast.dev/canary"] then
    return {}
  end
  local stall = (conditions.Stalled or {}).reason
  local pause = (conditions.Paused or {}).status == "True" and conditions.Paused.reason
  local isActive = conditions.RolloutState and conditions.RolloutState.reason ~= "Completed" and stall ~= "RolloutAborted"
  `,
  enabledIf: {
    pause: 'isActive and pause ~= "PausedByUser"',
    resume: 'isActive and pause and pause ~= "PausedByRelease" and pause ~= "PausedByStepBasedHook"',
    skip: 'isActive',
    retry: 'stall',
    abort: 'isActive',
    promote: 'isActive and pause ~= "PausedByRelease"',
  },
};

export const COMPUTE_NODE_ACTIONS: ActionSet = {
  prelude: 'local isStopped = status.phase == "Stopped"',
  enabledIf: { start: 'status.phase ~= "Running"', stop: 'not isStopped', restart: 'not isStopped' },
};

/** The prefix keeps the built-in `pause`, `resume` and `restart` of Deployments, which an equal name would replace. */
const nameOf = (verb: string): string => `holdfast-${verb}`;

/** `user` is the Kubernetes user that Argo CD's API server acts as. */
export function buildActions(
  { prelude, enabledIf, pin = '', followsUnapproved }: ActionSet,
  user: string,
): ResourceActions {
  const pinFor = (verb: string): string =>
    followsUnapproved && APPROVING_VERBS.includes(verb) ? `if not ${followsUnapproved} then\n${pin}\nend` : pin;
  const entries = Object.entries(enabledIf).map(
    ([verb, when]) => `  ["${nameOf(verb)}"] = { disabled = not (${when}) },`,
  );
  return {
    mergeBuiltinActions: true,
    'discovery.lua': [OBJECT_HELPERS, prelude, 'return {', ...entries, '}', ''].join('\n'),
    definitions: Object.keys(enabledIf).map((verb) => ({
      name: nameOf(verb),
      'action.lua': `${createCommand(verb, user, pinFor(verb))}\n`,
    })),
  };
}

/** The owner reference makes Argo CD show the Command and its result below the target. */
const createCommand = (verb: string, user: string, pin: string): string => lua`
  local name = obj.metadata.name
  local owner = { apiVersion = obj.apiVersion, kind = obj.kind, name = name, uid = obj.metadata.uid }
  local command = {
    apiVersion = "${HOLDFAST_API_VERSION}",
    kind = "${COMMAND.kind}",
    metadata = { generateName = name .. "-", namespace = obj.metadata.namespace, ownerReferences = { owner } },
    spec = { target = { kind = obj.kind, name = name }, verb = "${verb}" },
  }
  command.spec.user = ${toLuaString(user)}
  local status = obj.status or {}
  ${pin}
  return { { operation = "create", resource = command } }
`;
