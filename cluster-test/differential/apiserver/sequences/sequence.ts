/** A sequence of requests about one object. Each server fills in its own uids and revisions. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import type { NamedMutation } from '../cases/mutations';
import type { Target } from './targets';

/** What a request does; the four kinds of patch have their own names. */
export type Verb =
  | 'get'
  | 'create'
  | 'update'
  | 'merge'
  | 'strategic'
  | 'json'
  | 'apply'
  | 'delete'
  | 'deletecollection';

/** Which uid or resourceVersion a request has. `right` is that of the last object that was seen. */
export type Reference = 'missing' | 'right' | 'stale';

/** A request for the object or for one of its subresources. */
export interface Call {
  readonly kind: 'call';
  readonly verb: Verb;
  readonly subresource: string;
  /** What the body starts from: the manifest, the object as last seen, or only its name. */
  readonly base: 'manifest' | 'seen' | 'name';
  readonly changes: readonly NamedMutation[];
  readonly uid: Reference;
  readonly resourceVersion: Reference;
  readonly manager: string;
  readonly isForced: boolean;
  /** The DeleteOptions of a deletion or an eviction. */
  readonly options: JsonObject;
  readonly isProtobuf: boolean;
  readonly isInOtherVersion: boolean;
  readonly headers: Readonly<Record<string, string>>;
}

/** One step. The last two kinds change the object's surroundings, and are not compared. */
export type SequenceStep =
  | Call
  | { readonly kind: 'repeat'; readonly step: number }
  | { readonly kind: 'quota'; readonly hard: JsonObject; readonly used: JsonObject | undefined }
  | { readonly kind: 'delete namespace' };

/** The unit that is counted and reported. */
export interface Sequence {
  /** The target's name and the sequence's number, which `--grep` matches. */
  readonly name: string;
  readonly target: Target;
  /** The target's object with its status. */
  readonly manifest: JsonObject;
  /** Selects the level of its audit events. */
  readonly user: string;
  readonly steps: readonly SequenceStep[];
}

/** A step in a few words. */
export function describeStep(step: SequenceStep): string {
  if (step.kind === 'repeat') return `step ${step.step} again`;
  if (step.kind === 'quota') return `quota ${JSON.stringify([step.hard, step.used])}`;
  if (step.kind === 'delete namespace') return step.kind;
  const { verb, subresource, base, uid, resourceVersion, options, headers } = step;
  const hasObject = ['create', 'update', 'apply'].includes(verb);
  return [
    `${verb}${subresource === '' ? '' : ` /${subresource}`}${hasObject ? ` from ${base}` : ''}`,
    ...step.changes.map(({ name }) => name),
    uid === 'missing' ? '' : `${uid} uid`,
    resourceVersion === 'missing' ? '' : `${resourceVersion} resourceVersion`,
    /get|delete/.test(verb) ? '' : `by ${step.manager}`,
    step.isForced ? 'forced' : '',
    step.isProtobuf ? 'protobuf' : '',
    step.isInOtherVersion ? 'other version' : '',
    ...Object.entries({ ...options, ...headers }).map(
      ([name, value]) => `${name}=${JSON.stringify(value)}`,
    ),
  ]
    .filter((part) => part !== '')
    .join(', ');
}
