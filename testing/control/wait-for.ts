/** `k.waitFor()`: checks a condition on every change. It sets no timer; the server does. */
import { inspect } from 'node:util';
import type { Finding, FollowEvent } from '../../apiserver/control';
import type { ControlCalls } from '../../admin/api/client';
import { formatFindings } from '../../admin/api/format-findings';
import { isOptions } from '../../base/arguments/check-fields';
import { checkWaitOptions, type WaitOptions } from '../../base/faults/handle';
import {
  isNamedObject,
  targetOf,
  type AnyObject,
  type CollectionTarget,
  type NamedObject,
  type ObjectTarget,
} from '../client/object-target';
import { queryOf } from './query';

/** Returns the client for a call of `method`, or throws if the server was stopped. */
export type ClientFor = (method: string) => ControlCalls;

/** A condition is met when it returns a truthy value. One that throws is not met yet. */
export interface WaitFor {
  /** Waits until the object does not exist. */
  (
    target: ObjectTarget | NamedObject,
    condition: 'deleted',
    options?: WaitOptions,
  ): Promise<undefined>;
  /** Waits until the object exists and meets the condition. */
  <T = AnyObject>(
    target: ObjectTarget | NamedObject,
    condition?: (object: T) => unknown,
    options?: WaitOptions,
  ): Promise<T>;
  /** Waits until the objects meet the condition; by default, until there is one. */
  <T = AnyObject>(
    target: CollectionTarget,
    condition?: (objects: T[]) => unknown,
    options?: WaitOptions,
  ): Promise<T[]>;
}

type Target = CollectionTarget & { readonly name?: string };

interface Seen {
  readonly metadata: { readonly namespace?: string; readonly name?: string };
}

type State = Seen | Seen[] | undefined;

const OBJECTS_SHOWN_MAX = 10;

/** Implements {@link WaitFor}. */
export function waitForOn(clientFor: ClientFor): WaitFor {
  return (async (target: Target | NamedObject, condition?: unknown, options?: WaitOptions) =>
    waitFor(clientFor('waitFor'), followed(target), condition, options)) as WaitFor;
}

function followed(target: Target | NamedObject): Target {
  if (!isNamedObject(target)) return target;
  const { resource, namespace, name } = targetOf('waitFor', target);
  return { resource, ...(namespace !== undefined && { namespace }), name };
}

async function waitFor(
  client: ControlCalls,
  target: Target,
  condition: unknown,
  options?: WaitOptions,
): Promise<State> {
  const isMet = predicateOf(target, condition);
  const query = queryOf('waitFor', { ...target, ...checkWaitOptions('waitFor', options) });
  const objects = new Map<string, Seen>();
  let state: State;
  let hasRead = false;
  let thrown = '';
  const lastSeen = (): string =>
    `Last state seen: ${hasRead ? describeState(state) : 'none, no read succeeded'}`;
  for await (const event of client.stream<FollowEvent>('follow', { query })) {
    if (event.type === 'TIMEOUT') {
      const goal = condition === 'deleted' ? ' to be deleted' : '';
      const awaited = inspect(target, { breakLength: Infinity }) + goal;
      const failed = event.error === undefined ? '' : `\nThe last read failed: ${event.error}`;
      throw new Error(
        `Timed out after ${event.timeoutMs} ms waiting for ${awaited}.${thrown}${failed}\n` +
          lastSeen() +
          describeNotReady(event.notReady),
      );
    }
    hasRead = true;
    applyEvent(objects, event);
    const all = [...objects.values()];
    state = target.name === undefined ? all : all[0];
    try {
      if (await isMet(state)) return state;
      thrown = '';
    } catch (error) {
      thrown = `\nThe condition threw ${String(error)}`;
    }
  }
  throw new Error(`keelson stopped during waitFor(). ${lastSeen()}`);
}

function predicateOf(target: Target, condition: unknown): (state: State) => unknown {
  if (!isOptions(target) || ('name' in target && typeof target.name !== 'string')) {
    const example = "{ resource: 'configmaps', name: 'settings' }";
    throw new TypeError(`waitFor() needs a target such as ${example}, got ${inspect(target)}.`);
  }
  const exists = (state: State): boolean => [state ?? []].flat().length > 0;
  if (condition === undefined) return exists;
  if (condition === 'deleted') return (state) => !exists(state);
  if (typeof condition === 'function') {
    return (state) => state !== undefined && (condition as (state: State) => unknown)(state);
  }
  throw new TypeError(`The condition must be a function or 'deleted', got ${inspect(condition)}.`);
}

function applyEvent(
  objects: Map<string, Seen>,
  event: Exclude<FollowEvent, { type: 'TIMEOUT' }>,
): void {
  if (event.type === 'SYNC') objects.clear();
  for (const object of event.type === 'SYNC' ? event.items : [event.object]) {
    const key = [object.metadata.namespace, object.metadata.name].join('/');
    if (event.type === 'DELETED') objects.delete(key);
    else objects.set(key, object);
  }
}

function describeNotReady(findings: readonly Finding[] = []): string {
  if (findings.length === 0) return '';
  const items = findings.slice(0, OBJECTS_SHOWN_MAX);
  const more =
    findings.length > items.length ? '\n\nk.findings({ workloads: true }) has more.' : '';
  return `\n\n${formatFindings({ items, truncated: [] })}${more}`;
}

function describeState(state: State): string {
  if (state === undefined) return 'the object does not exist';
  const show = (value: State): string =>
    JSON.stringify(
      value,
      (key, field: unknown) => (key === 'managedFields' ? undefined : field),
      2,
    );
  if (!Array.isArray(state)) return show(state);
  const cut = state.length > OBJECTS_SHOWN_MAX ? ` (showing ${OBJECTS_SHOWN_MAX})` : '';
  return `a list of ${state.length}${cut}: ${show(state.slice(0, OBJECTS_SHOWN_MAX))}`;
}
