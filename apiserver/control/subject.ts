/** Who requested what: the facts that faults match on and that the request log shows. */
import type { RequestContext } from '../http';
import { textAt } from '../machinery/fields';
import type { RequestSubject } from './inspection/contract';

const NO_RESOURCE = { group: '', resource: '', subresource: '', namespace: '', name: '' };

/** The name of a create is known only once its body has been read. */
export function subjectOf({ info, request, user, record }: RequestContext): RequestSubject {
  const target = info.kind === 'resource' ? info : NO_RESOURCE;
  return {
    user: user.name,
    userAgent: request.headers['user-agent'] ?? '',
    verb: info.verb,
    path: info.path,
    group: target.group,
    resource: target.resource,
    subresource: target.subresource,
    namespace: target.namespace,
    name: target.name || (record.objectName ?? textAt(record.requestObject, 'metadata', 'name')),
  };
}

/** Records that a fault fired on the request. */
export function noteFault({ record }: RequestContext, id: string): void {
  record.faults = [...new Set(record.faults).add(id)];
}
