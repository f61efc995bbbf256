/**
 * Names the operator's writes by verb, object, changed fields and occurrence. Unlike a request's
 * number, such a name means the same write in a run whose requests come in another order.
 */
import { changesField, type LoggedRequest } from '../../../apiserver/workbench-surface';
import { groupResourceName } from '../../../apiserver/machinery/object';
import { Aliases } from './aliases';
import type { Baseline } from './baseline';
import { editedFields, type IgnoredFields } from './fields';
import { objectOf, type ObjectChange, type Recording } from './recording';
import { identityOf } from './state';

/** A write of the operator. Namespace and name are patterns, as a fault's `match` takes them. */
export interface Point {
  readonly verb: string;
  /** The resource with its group, such as `deployments.apps`. */
  readonly resource: string;
  readonly subresource: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** Empty for a create or delete. */
  readonly fields: readonly string[];
  /** From 1, among the stored writes that match all of the above. */
  readonly occurrence: number;
}

/** A point as the clean runs show it. */
export interface RecordedPoint {
  readonly point: Point;
  readonly step: number;
  /** Whether the request fails if the object has changed since it was read. */
  readonly isConditional: boolean;
  /** Whether most clean runs have it. Others depend on a race, and would rarely be reached. */
  readonly isUsual: boolean;
}

interface Write {
  readonly request: LoggedRequest;
  readonly change: ObjectChange;
}

/** The points of all clean runs, in order of their steps. */
export function findPoints(baseline: Baseline): readonly RecordedPoint[] {
  const found = new Map<string, { first: Omit<RecordedPoint, 'isUsual'>; runs: number }>();
  for (const recorded of baseline.runs.flatMap((run) => pointsOf(run, baseline))) {
    const key = JSON.stringify(recorded.point);
    const { first = recorded, runs = 0 } = found.get(key) ?? {};
    found.set(key, { first, runs: runs + 1 });
  }
  return [...found.values()]
    .map(({ first, runs }) => ({ ...first, isUsual: runs > baseline.runs.length / 2 }))
    .sort((a, b) => a.step - b.step);
}

function pointsOf(run: Recording, baseline: Baseline): Omit<RecordedPoint, 'isUsual'>[] {
  const aliases = new Aliases(run.changes, baseline.names);
  const writes = writesOf(run);
  return writes.map(({ request, change }, index) => {
    const { verb, subresource } = request;
    const { kind, namespace, name } = identityOf(objectOf(change), aliases);
    const isEdit = verb === 'update' || verb === 'patch';
    const target = {
      verb,
      resource: groupResourceName(request),
      subresource,
      kind,
      namespace: patternOf(namespace),
      name: verb === 'deletecollection' ? '*' : patternOf(name),
      fields: isEdit ? changedFields(change, aliases, baseline.ignored) : [],
    };
    const occurrence = writes.slice(0, index + 1).filter((each) => matches(target, each)).length;
    const isConditional = change.previous !== undefined && request.conditional === true;
    return { point: { ...target, occurrence }, step: change.step, isConditional };
  });
}

function writesOf(run: Pick<Recording, 'changes' | 'operatorWrites'>): readonly Write[] {
  return run.changes.flatMap((change) => {
    const request = run.operatorWrites.get(change.revision);
    return request === undefined ? [] : [{ request, change }];
  });
}

/** How often a write that the point counts has occurred in a run. */
export function countWrites(
  point: Point,
  run: Pick<Recording, 'changes' | 'operatorWrites'>,
): number {
  return writesOf(run).filter((each) => matches(point, each)).length;
}

function patternOf(alias: string): string {
  return alias.replace(/\*.*/, '*');
}

/** The fields that a write changed, cut to two levels: enough to tell writes apart, and stable. */
function changedFields(
  { previous, current }: ObjectChange,
  aliases: Aliases,
  ignored: IgnoredFields,
): readonly string[] {
  if (previous === undefined) return [];
  if (current === undefined) return ['metadata.finalizers'];
  const paths = editedFields(previous, current, { aliases, ignored });
  const fields = paths.map((path) => path.slice(1, 3).join('.'));
  // An alias in a key is no field of the stored object.
  return [...new Set(fields)].filter((field) => changesField(previous, current, field)).sort();
}

/** Selects what the point's fault will select. */
function matches(point: Omit<Point, 'occurrence'>, { request, change }: Write): boolean {
  const { namespace = '', name = '' } = objectOf(change).metadata;
  return (
    request.verb === point.verb &&
    groupResourceName(request) === point.resource &&
    request.subresource === point.subresource &&
    matchesPattern(point.namespace, namespace) &&
    matchesPattern(point.name, name) &&
    point.fields.every((field) => changesField(change.previous, change.current, field))
  );
}

function matchesPattern(pattern: string, value: string): boolean {
  return pattern.endsWith('*') ? value.startsWith(pattern.slice(0, -1)) : pattern === value;
}

/** Describes a point, as in `2nd update of Site default/a (status.phase)`. */
export function describePoint(point: Point): string {
  const { verb, subresource, kind, namespace, name, fields, occurrence } = point;
  const action = subresource === '' ? verb : `${subresource} ${verb}`;
  const object = `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`;
  const shown = fields.length > 2 ? [...fields.slice(0, 2), '...'] : fields;
  const changed = fields.length === 0 ? '' : ` (${shown.join(', ')})`;
  return `${occurrence === 1 ? '' : `${ordinal(occurrence)} `}${action} of ${object}${changed}`;
}

function ordinal(count: number): string {
  const isTeen = Math.floor(count / 10) % 10 === 1;
  return `${count}${(isTeen ? undefined : ['th', 'st', 'nd', 'rd'][count % 10]) ?? 'th'}`;
}
