/** A container's variables. Pure. */
import type {
  Container,
  EnvFromSource,
  EnvVarSource,
  Service,
} from '../../../apiserver/controllers';
import { fieldValue, resourceValue, type Placement } from '../downward-api';
import { expand } from '../expansion';
import type { Referenced } from '../references';

/** Looks up the Secrets and ConfigMaps of the Pod's namespace. */
export type Sources = Pick<Referenced, 'Secret' | 'ConfigMap'>;

export interface EnvironmentParts extends Placement {
  readonly sources: Sources;
  /** The Services of the Pod's namespace. */
  readonly services: readonly Service[];
  /** `host:port`, which takes the place of the address of the Service `kubernetes`. */
  readonly apiAddress: string;
}

/** A later source overrides an earlier one: Services, then `envFrom`, then `env`. */
export function environmentOf(
  container: Container,
  parts: EnvironmentParts,
): ReadonlyMap<string, string> {
  const { pod, sources, services, apiAddress } = parts;
  const hasLinks = pod.spec.enableServiceLinks !== false;
  const linked = services.filter(({ metadata }) => hasLinks && metadata.name !== 'kubernetes');
  const apiHost = apiAddress.replace(/^\[|]?:\d+$/g, '');
  const apiPorts = [{ name: 'https', port: Number(apiAddress.split(':').at(-1)) }];
  const variables = new Map([
    ...linked.flatMap(({ metadata, spec }) => serviceLinks(metadata.name, spec)),
    ...serviceLinks('kubernetes', { clusterIP: apiHost, ports: apiPorts }),
    ...(container.envFrom ?? []).flatMap((source) => imported(source, sources)),
  ]);
  for (const { name, value = '', valueFrom } of container.env ?? []) {
    const text =
      valueFrom === undefined ? expand(value, variables) : valueOf(valueFrom, container, parts);
    if (text !== undefined) variables.set(name, text);
  }
  return variables;
}

/** Undefined for an optional key that is missing. */
function valueOf(
  { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef }: EnvVarSource,
  container: Container,
  parts: EnvironmentParts,
): string | undefined {
  if (fieldRef !== undefined) return fieldValue(parts.pod, fieldRef.fieldPath);
  if (resourceFieldRef !== undefined) return resourceValue(parts, resourceFieldRef, container);
  const all = imported({ configMapRef: configMapKeyRef, secretRef: secretKeyRef }, parts.sources);
  return new Map(all).get((configMapKeyRef ?? secretKeyRef)?.key ?? '');
}

function imported(
  { prefix = '', configMapRef, secretRef }: EnvFromSource,
  sources: Sources,
): readonly (readonly [string, string])[] {
  const texts = configMapRef && sources.ConfigMap(configMapRef.name ?? '')?.data;
  const encoded = secretRef && sources.Secret(secretRef.name ?? '')?.data;
  return [
    ...Object.entries(texts ?? {}).map(([key, text]) => [prefix + key, text] as const),
    ...Object.entries(encoded ?? {}).map(
      ([key, text]) => [prefix + key, Buffer.from(text, 'base64').toString()] as const,
    ),
  ];
}

/** The variables of Docker's links. */
function serviceLinks(
  service: string,
  { clusterIP: ip = '', ports = [] }: Pick<Service['spec'], 'clusterIP' | 'ports'>,
): readonly (readonly [string, string])[] {
  if (ip === '' || ip === 'None') return [];
  const links = new Map([['SERVICE_HOST', ip]]);
  for (const [index, { name = '', port, protocol = 'TCP' }] of ports.entries()) {
    const scheme = protocol.toLowerCase();
    const url = `${scheme}://${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
    if (index === 0) links.set('SERVICE_PORT', String(port)).set('PORT', url);
    if (name !== '') links.set(`SERVICE_PORT_${name}`, String(port));
    const link = `PORT_${port}_${protocol}`;
    links.set(link, url).set(`${link}_PROTO`, scheme);
    links.set(`${link}_PORT`, String(port)).set(`${link}_ADDR`, ip);
  }
  return [...links].map(([suffix, value]) => [
    `${service}_${suffix}`.toUpperCase().replaceAll('-', '_'),
    value,
  ]);
}
