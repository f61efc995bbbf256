/** What the registry is told about the request that a write belongs to. */
import type { KubernetesObject } from '../../machinery/object';
import { withMetadata, type ResourceDefinition, type WriteContext } from '../../registry';
import type { ResourceRequestContext } from '../request-context';
import { fieldManagerOf, type WriteOptions } from '../encoding/write-options';
import { inertWarning } from './inert-kinds';

/** User, namespace and dry run of a request; whoever writes what has no effect is told so. */
export function writeContext(
  context: ResourceRequestContext,
  { isDryRun, sent }: Pick<WriteOptions, 'isDryRun' | 'sent'>,
): WriteContext {
  const { info, user, signal, warnings, record } = context;
  const warning = info.verb.startsWith('delete') ? undefined : inertWarning(info);
  if (warning !== undefined) warnings.add(warning);
  const isNamespace = info.group === '' && info.resource === 'namespaces';
  return {
    // A namespace lies in no namespace, although its requests name one for authorization (K26).
    namespace: isNamespace ? '' : info.namespace,
    subresource: info.subresource,
    user,
    verb: info.verb,
    fieldManager: fieldManagerOf(context.request),
    isDryRun,
    options: sent,
    authorizeCreate: () => context.authorize('create'),
    warn: (text) => warnings.add(text),
    annotate: (name, text) => void (record.annotations[name] = text),
    signal,
  };
}

/** The object in the URL's namespace, or without one if its resource has cluster scope. */
export function withNamespace(
  definition: Pick<ResourceDefinition, 'isNamespaced'>,
  object: KubernetesObject,
  namespace: string,
): KubernetesObject {
  return withMetadata(object, { namespace: definition.isNamespaced ? namespace : undefined });
}
