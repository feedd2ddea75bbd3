/** The result of `holdfast plan`. It is printed as it is by `-o json`, so the names must not change. */
import type { FieldChange, Findings, ReleasePreview, VmPreview, WorkloadPreview } from '../../../core/preview/types.ts';
import type { SkippedObject } from './targets.ts';

type Details<T> = Omit<T, keyof Findings>;

export interface ObjectPlan {
  kind: string;
  namespace: string;
  name: string;
  /** The file and the document, or `the cluster` for an object that is not in the input. */
  source: string;
  /** `error`: the apply would be refused, or could not be planned. */
  change: 'create' | 'update' | 'none' | 'error';
  error?: string;
  /** The kind of apply that the plan assumes for an existing object. */
  appliedAs?: string;
  fields: FieldChange[];
  blockers: string[];
  warnings: string[];
  workload?: Details<WorkloadPreview>;
  vm?: Details<VmPreview>;
  release?: Details<ReleasePreview>;
  /** Present if the object waits until a Release admits it. */
  admission?: { release: string; stage?: string };
  /** Present for every member, whether or not it waits. */
  member?: { release: string; stage?: string };
  /** The Releases, HookTemplates and ConfigMaps whose change sets the object going, such as `release/eu`. */
  affectedBy?: string[];
}

type Identity = Pick<ObjectPlan, 'kind' | 'namespace' | 'name'>;

export interface Deletion extends Identity {
  /** Such as `Helm release shop`. */
  by: string;
  /** The pods that are deleted with it. */
  pods?: number;
  /** How many of `pods` are claimed. The deletion waits for their matches. */
  claimed?: number;
}

/** A blocker that counts although the apply may not change its object, or has no plan for it. */
export interface OtherBlocker extends Identity {
  message: string;
}

export interface ApplyPlan {
  objects: ObjectPlan[];
  skipped: SkippedObject[];
  deletions: Deletion[];
  blockers: OtherBlocker[];
  /** What the plan could not check, and what it found in objects that the apply leaves alone. */
  notes: string[];
}
