/** The request context that the registry receives with a write. */
import type { KubernetesObject } from '../../machinery/object';
import { withMetadata, type ResourceDefinition, type WriteContext } from '../../registry';
import type { ResourceRequestContext } from '../request-context';
import { fieldManagerOf, type WriteOptions } from '../encoding/write-options';

export function writeContext(
  context: ResourceRequestContext,
  { isDryRun, sent }: Pick<WriteOptions, 'isDryRun' | 'sent'>,
): WriteContext {
  const { info, user, signal, warnings, record } = context;
  const isNamespace = info.group === '' && info.resource === 'namespaces';
  return {
    // A Namespace is cluster-scoped, although its requests carry a namespace for authorization
    // (K26).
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
    observe: (write) => {
      if (write.current !== write.previous) record.revision = write.revision;
      context.observeWrite?.(write);
    },
    gate: context.gateWrite,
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
