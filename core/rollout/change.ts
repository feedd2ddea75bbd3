/** Describes the edit that started a rollout, for the summary and details of its run. They outlive the workload. */

import type { KubernetesObject, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { describeEditors, type FieldPath, findEditors } from '../audit/editors.ts';
import { findChangedFields, formatPath } from '../audit/field-changes.ts';
import { quote, toSummary } from '../audit/text.ts';
import type { Configured } from '../config-maps/sources.ts';
import { revisionTemplateOf, toWrittenTemplate } from '../config-maps/template.ts';
import { initContainersOf } from '../pods/containers.ts';
import { findFleetChange } from '../pods/declared-values.ts';
import { withoutUnset } from '../pods/normalize-template.ts';
import { equalGameTemplates } from '../pods/variable-order.ts';
import { managedFieldsOf } from '../util/managed-fields.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { truncateList, truncateText } from '../util/truncate.ts';
import { CHANGE_CAUSE_ANNOTATION, CLI_FIELD_MANAGER } from '../well-known-keys.ts';
import { type ConfigEdit, describeConfigEdits } from './config-edits.ts';
import { SKIP_REASONS } from './initial-state.ts';
import { describeRollbackRequest, type RollbackRequest } from './rollback-request.ts';
import { isRollback, type RolloutStart } from './state.ts';

/** The details are part of every rollout's history, and are stored again when a run is replaced. */
const MAX_IMAGES = 5;
const MAX_CAUSE_LENGTH = 200;
const MAX_PATHS = 10;
const MAX_PATH_LENGTH = 100;
/** How long after an edit its rollout normally starts. */
const RECENT_MS = 60_000;

interface ImageChange {
  container: string;
  before?: string;
  after?: string;
}

export interface Change {
  images: ImageChange[];
  configMaps?: ConfigEdit[];
  /** Of the other changed fields, below `spec.template` unless they are of `spec.fleet`. Absent if there is no earlier template. */
  paths?: string[];
  cause?: string;
  /** An annotation that nobody updates passes to every later revision. */
  isOldCause?: boolean;
  editors: string[];
  rollbackRequest?: RollbackRequest;
}

export interface ChangeSources {
  /** From the API server, with its `managedFields`. */
  live: KubernetesObject & Configured;
  before: PodTemplateSpec | undefined;
  beforeCause?: string;
  after: PodTemplateSpec;
  configMaps?: ConfigEdit[];
  nowMs: number;
}

export function readChangeCause({ metadata }: KubernetesObject): string | undefined {
  const cause = metadata.annotations?.[CHANGE_CAUSE_ANNOTATION];
  return cause ? truncateText(cause, MAX_CAUSE_LENGTH) : undefined;
}

export function findChange(sources: ChangeSources): Change {
  const { live, before, beforeCause, after, configMaps } = sources;
  const toFields = (template: PodTemplateSpec) => withoutUnset(fieldsOf(toWrittenTemplate(template)));
  const changed = before ? findChangedFields(toFields(before), toFields(after)) : [[]];
  const fleetField = before && findFleetChange(before, after);
  const outside = fleetField ? [['spec', 'fleet', fleetField]] : [];
  const change = {
    images: findImageChanges(before, after),
    configMaps,
    paths: before && [...changed.filter((path) => !isImage(path)), ...outside].map(formatPath),
  };
  // The annotation and the field managers may already be those of the next edit.
  if (!equalGameTemplates(revisionTemplateOf(live), after)) return { ...change, editors: [] };
  const cause = readChangeCause(live);
  const isOldCause = cause !== undefined && cause === beforeCause;
  const edited = [...changed.map((path) => ['spec', 'template', ...path]), ...outside];
  return { ...change, cause, isOldCause, editors: findTemplateEditors(sources, edited) };
}

const isImage = (path: FieldPath): boolean =>
  path.length === 4 && path[3] === 'image' && (path[1] === 'containers' || path[1] === 'initContainers');

function findImageChanges(before: PodTemplateSpec | undefined, after: PodTemplateSpec): ImageChange[] {
  const [old, now] = [before, after].map((template) => {
    const containers = template?.spec ? [...template.spec.containers, ...initContainersOf(template.spec)] : [];
    return new Map(containers.map(({ name, image }) => [name, image]));
  });
  return [...new Set([...now!.keys(), ...old!.keys()])]
    .map((container) => ({ container, before: old!.get(container), after: now!.get(container) }))
    .filter((each) => each.before !== each.after);
}

/** The CLI returns the fields of its edits to their earlier owners, and keeps only an entry with the time of the edit. */
function findTemplateEditors({ live, configMaps = [], nowMs }: ChangeSources, changed: FieldPath[]): string[] {
  const isConfigOnly = changed.length === 0;
  const paths = isConfigOnly ? [['spec', 'config']] : changed;
  const editors = findEditors(live, paths);
  const timeOf = (name: string): number =>
    Math.max(...managedFieldsOf(live).map(({ manager, time = '' }) => (manager === name && Date.parse(time)) || 0), 0);
  const othersMs = editors[0] === undefined ? nowMs - RECENT_MS : timeOf(editors[0]);
  // Pods get another content after an edit of the ConfigMap, or one that begins or ends a rollback in spec.config.
  const specMs = Math.max(othersMs, timeOf(CLI_FIELD_MANAGER));
  const later = configMaps.filter((edit) => edit.editors?.length === 0 || (edit.editedAtMs ?? 0) >= specMs);
  if (isConfigOnly && later.length > 0) return [...new Set(later.flatMap((edit) => edit.editors ?? []))];
  return timeOf(CLI_FIELD_MANAGER) >= Math.max(1, othersMs) ? [CLI_FIELD_MANAGER] : editors;
}

type Start = Pick<RolloutStart, 'workload' | 'number' | 'fromRevision' | 'toRevision' | 'rolledBack' | 'skipReason'>;

export function summarizeRollout(start: Start): string {
  const { workload, number, fromRevision, toRevision } = start;
  // Pods also go to the stable revision when their hold ends.
  const kind = fromRevision === toRevision ? ', to the stable revision' : isRollback(start) ? ', a rollback' : '';
  return toSummary(`${workload}: ${fromRevision} → ${toRevision}, rollout ${number}${kind}`);
}

/** A Markdown list with one fact on each line. `change` is undefined if the templates could not be read. */
export function describeStart(start: RolloutStart, change: Change | undefined): string {
  const { rolledBack, skipReason, resumeAt, safeguards, workload, rollbackRequest } = start;
  const lines = [
    ...(change ? describeChange(change) : ['What changed is unknown, because the templates could not be read']),
    rollbackRequest && `Requested as a ${describeRollbackRequest(rollbackRequest)}`,
    rolledBack && 'The template is the stable one, so there are no steps',
    skipReason && `The steps are skipped, because ${SKIP_REASONS[skipReason]}`,
    safeguards?.release && `Member of the Release ${quote(safeguards.release)}`,
    resumeAt && `Replaces a run of ${workload}/rollout that was terminated or lost at step ${resumeAt.stepIndex}`,
  ];
  return lines.flatMap((line) => (line ? `- ${line}` : [])).join('\n');
}

function describeChange({ images, configMaps = [], paths, cause, isOldCause, editors }: Change): string[] {
  const toImage = (image: string | undefined): string => (image === undefined ? 'none' : quote(image));
  const fields = truncateList(paths ?? [], MAX_PATHS, (path) => quote(path, MAX_PATH_LENGTH));
  return [
    ...images
      .slice(0, MAX_IMAGES)
      .map(({ container, before, after }) => `Image of ${quote(container)}: ${toImage(before)} → ${toImage(after)}`),
    ...(images.length > MAX_IMAGES ? [`${images.length - MAX_IMAGES} more images changed`] : []),
    ...describeConfigEdits(configMaps),
    paths === undefined
      ? 'There is no earlier template to compare with'
      : `Other changed fields of the template: ${fields || 'none'}`,
    `Change cause: ${cause === undefined ? 'none' : quote(cause)}${isOldCause ? ', the same as before this edit' : ''}`,
    `Edited by ${describeEditors(editors)}`,
  ];
}
