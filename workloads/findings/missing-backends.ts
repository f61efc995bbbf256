/** Ingresses and webhooks that refer to a Service or port that does not exist. */
import type { Ingress, StoredObject } from '../../apiserver/controllers';
import type { ClusterState, WebhookConfiguration } from './cluster-state';
import { listed, observe, type Observation } from './observation';

interface Backend {
  readonly owner: StoredObject;
  readonly field: string;
  readonly namespace: string;
  readonly name: string;
  readonly port: string | number;
}

/** With this port name, AWS's load balancer controller reads the backend from an annotation. */
const ANNOTATED_PORT = 'use-annotation';

/** The `missing-backend` check. */
export function missingBackends(state: ClusterState): readonly Observation[] {
  const backends = [
    ...state.ingresses.flatMap(ingressBackends),
    ...state.webhooks.flatMap(webhookBackends),
  ];
  return backends.flatMap(({ owner, field, namespace, name, port }) => {
    if (state.hasAddress(namespace, name) || port === ANNOTATED_PORT) return [];
    const service = state.services.get(namespace, name);
    if (service === undefined) {
      if (state.customNamespaces.has(namespace)) return [];
      const others = state.services.in(namespace).map(({ metadata }) => metadata.name);
      const text = `refers to the Service ${namespace}/${name}, which does not exist`;
      const remedy = `Create it, or name a Service of that namespace (${listed(others)}).`;
      return [observe(owner, { text, remedy }, field)];
    }
    const { type, ports = [] } = service.spec;
    const known = ports.flatMap((each) =>
      typeof port === 'number' ? each.port : (each.name ?? []),
    );
    if (type === 'ExternalName' || known.includes(port)) return [];
    const text = `refers to the port ${port}, which the Service ${namespace}/${name} does not have`;
    return [observe(owner, { text, remedy: `Use one of its ports (${listed(known)}).` }, field)];
  });
}

function ingressBackends(owner: Ingress): readonly Backend[] {
  const { namespace = '' } = owner.metadata;
  const { defaultBackend, rules = [] } = owner.spec;
  const backends = rules.flatMap(({ http }) => http?.paths.map(({ backend }) => backend) ?? []);
  return [defaultBackend, ...backends].flatMap((backend) => {
    if (backend?.service === undefined) return [];
    const { name, port } = backend.service;
    const field = backend === defaultBackend ? 'spec.defaultBackend' : 'spec.rules';
    return [{ owner, field, namespace, name, port: port?.name || (port?.number ?? 0) }];
  });
}

function webhookBackends(owner: WebhookConfiguration): readonly Backend[] {
  const conversion = owner.spec?.conversion?.webhook;
  const field = conversion ? 'spec.conversion' : 'webhooks';
  return (conversion ? [conversion] : (owner.webhooks ?? [])).flatMap(
    ({ clientConfig: { service } = {} }) =>
      service === undefined ? [] : [{ owner, field, port: 443, ...service }],
  );
}
