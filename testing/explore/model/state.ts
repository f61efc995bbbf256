/** The state that a run has reached, in a form that can be compared with other runs. */
import { objectsAt, textAt } from '../../../apiserver/machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';
import { Aliases, type NameRules } from './aliases';
import { trueConditionsIn } from './lapsed-conditions';
import { normalize } from './normalize';
import { objectOf, type ObjectChange } from './recording';

/**
 * Identifies an object across runs. Objects with one generated name and owner share an identity.
 */
export interface Identity {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** A unique description, such as `Job default/nightly-* of Backup nightly`. */
  readonly label: string;
}

/** The objects of one identity. */
export interface Group {
  readonly identity: Identity;
  /** The existing objects with this identity, normalized. */
  readonly objects: readonly JsonObject[];
  /** The types of the conditions that have been True at some time. */
  readonly trueConditions: readonly string[];
  /** The store keys of all objects that have had this identity, including deleted ones. */
  readonly keys: readonly string[];
  readonly creates: number;
  readonly deletes: number;
  /** What existed before the run, for a comparison with runs that did not touch it. */
  readonly initial: readonly JsonObject[];
}

/** By label. It has only the objects that the run has changed. */
export type State = ReadonlyMap<string, Group>;

/** How the changes of a run become a state. */
export interface StateRules extends NameRules {
  readonly isLeftOut: (object: KubernetesObject) => boolean;
}

/** Identifies an object by kind and name, and by its owner if the name is generated. */
export function identityOf(object: KubernetesObject, aliases: Aliases): Identity {
  const { kind = '', metadata } = object;
  const namespace = aliases.name(metadata.namespace ?? '');
  const name = aliases.name(metadata.name ?? '');
  const label = `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`;
  const [owner] = objectsAt(metadata, 'ownerReferences');
  if (owner === undefined || !name.includes('*')) return { kind, namespace, name, label };
  const ownerLabel = `${textAt(owner, 'kind')} ${aliases.name(textAt(owner, 'name'))}`;
  return { kind, namespace, name, label: `${label} of ${ownerLabel}` };
}

/** The state after these changes. An object keeps the identity that it was first seen with. */
export function stateAfter(changes: readonly ObjectChange[], rules: StateRules): State {
  const aliases = new Aliases(changes, rules);
  const histories = new Map<string, ObjectChange[]>();
  for (const change of changes) {
    if (rules.isLeftOut(objectOf(change))) continue;
    histories.getOrInsert(change.key, []).push(change);
  }
  const normalized = (object: KubernetesObject | undefined): readonly JsonObject[] =>
    object === undefined ? [] : [normalize(object, aliases)];
  const orphans = createdForDeletedOwners(changes);
  const state = new Map<string, Group>();
  for (const history of histories.values()) {
    const first = history[0] as ObjectChange;
    const identity = identityOf(objectOf(first), aliases);
    const group = state.get(identity.label) ?? untouched(identity, []);
    const counted = history.filter((change) => !orphans.has(objectOf(change).metadata.uid));
    state.set(identity.label, {
      identity,
      objects: [...group.objects, ...normalized(history.at(-1)?.current)],
      trueConditions: [...group.trueConditions, ...trueConditionsIn(history)],
      keys: [...group.keys, first.key],
      creates: group.creates + counted.filter(({ previous }) => previous === undefined).length,
      deletes: group.deletes + counted.filter(({ current }) => current === undefined).length,
      initial: [...group.initial, ...normalized(first.previous)],
    });
  }
  return state;
}

/**
 * The uids of objects whose owner was already gone, and of their own dependents. Any operator with
 * a cache creates these until it sees the deletion, and the garbage collector removes them.
 */
function createdForDeletedOwners(changes: readonly ObjectChange[]): ReadonlySet<unknown> {
  const deleted = new Set<unknown>();
  const orphans = new Set<unknown>();
  for (const change of changes) {
    const { metadata } = objectOf(change);
    if (change.current === undefined) deleted.add(metadata.uid);
    if (change.previous !== undefined) continue;
    const owners = objectsAt(metadata, 'ownerReferences');
    if (owners.some((owner) => deleted.has(owner['uid']) || orphans.has(owner['uid'])))
      orphans.add(metadata.uid);
  }
  return orphans;
}

/** For each identity in any of the states, its group in each of them. */
export function alignStates(states: readonly State[]): readonly (readonly Group[])[] {
  const all = new Map(states.flatMap((state) => [...state]));
  return [...all].map(([label, { identity, initial }]) =>
    states.map((state) => state.get(label) ?? untouched(identity, initial)),
  );
}

function untouched(identity: Identity, initial: readonly JsonObject[]): Group {
  return {
    identity,
    objects: initial,
    trueConditions: [],
    keys: [],
    creates: 0,
    deletes: 0,
    initial,
  };
}
