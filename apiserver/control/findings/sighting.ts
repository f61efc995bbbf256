/** A request as the detectors see it. */
import { clipped } from '../../../base/findings/wording';
import {
  fieldManagerOf,
  nameOfPath,
  namespaceOfPath,
  subjectOf,
  type ObservedWrite,
  type RequestContext,
} from '../findings-surface';
import { groupResourceName } from '../../machinery/object';
import type { FindingClient, FindingTarget } from '../finding-contract';

/** Who did what to which object, and when. Its strings are bounded, and safe to keep. */
export interface Sighting {
  readonly client: FindingClient;
  readonly target: FindingTarget;
  /** The verb with its subresource: `update status`. */
  readonly action: string;
  readonly timeMs: number;
}

/** Clients renew and repeat these by design. */
const BUSY_RESOURCES = ['leases.coordination.k8s.io', 'events', 'events.events.k8s.io'];

/** Whether a request is for Leases or Events. */
export function isBusyByDesign({ info }: RequestContext): boolean {
  return info.kind === 'resource' && BUSY_RESOURCES.includes(groupResourceName(info));
}

/** Describes a request. The target is the object that `write` names, or else the request's. */
export function sightingOf(
  context: RequestContext,
  timeMs: number,
  write?: ObservedWrite,
): Sighting {
  const subject = subjectOf(context);
  const { user, userAgent, verb, subresource } = subject;
  const manager = fieldManagerOf(context.request);
  // A request for a Namespace has that as its namespace too.
  const requested = subject.resource === 'namespaces' ? '' : subject.namespace;
  const name = subject.resource === '' ? subject.path : subject.name;
  return {
    client: { user: clipped(user), userAgent: clipped(userAgent), manager: clipped(manager) },
    target: {
      resource: clipped(groupResourceName(subject)),
      namespace: clipped(write === undefined ? requested : namespaceOfPath(write.path)),
      name: clipped(write === undefined ? name : nameOfPath(write.path)),
    },
    action: clipped(`${verb} ${subresource}`.trim()),
    timeMs,
  };
}

/** Equal for the same client. */
export function clientKey({ user, userAgent, manager }: FindingClient): string {
  return `${user}\0${userAgent}\0${manager}`;
}

/** Equal for the same object. */
export function targetKey({ resource, namespace, name }: FindingTarget): string {
  return `${resource}\0${namespace}\0${name}`;
}

/** Equal for the same client and object. */
export function sightingKey({ client, target }: Sighting): string {
  return `${clientKey(client)}\0${targetKey(target)}`;
}
