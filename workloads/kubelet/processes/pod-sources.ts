/** The Secrets and ConfigMaps that a process's variables and files come from. */
import {
  CONFIG_MAPS,
  keyIn,
  SECRETS,
  type Client,
  type ConfigMap,
  type Container,
  type Pod,
  type Secret,
} from '../../../apiserver/controllers';
import { mountedVolumes } from './container-launch';
import type { Sources } from './environment';
import { projectionsOf } from './volume-files';

/** By kind, optional ones included. */
export type SourceNames = Readonly<Record<keyof Sources, readonly string[]>>;

/** The objects that these containers refer to. */
export function sourceNames(pod: Pod, containers: readonly Container[]): SourceNames {
  const uses = containers.flatMap((container) => [
    ...(container.envFrom ?? []).map((each) => [each.secretRef, each.configMapRef]),
    ...(container.env ?? []).map(({ valueFrom }) => [
      valueFrom?.secretKeyRef,
      valueFrom?.configMapKeyRef,
    ]),
    ...mountedVolumes(pod, container)
      .flatMap((volume) => projectionsOf(volume) ?? [])
      .map(({ secret, configMap }) => [secret, configMap]),
  ]);
  return {
    Secret: [...new Set(uses.flatMap(([secret]) => secret?.name ?? []))],
    ConfigMap: [...new Set(uses.flatMap(([, configMap]) => configMap?.name ?? []))],
  };
}

/** Reads consistently: a lister could lack an object that was created just before the Pod. */
export async function readSources(
  client: Client,
  pod: Pod,
  containers: readonly Container[],
): Promise<Sources> {
  const names = sourceNames(pod, containers);
  const { namespace } = pod.metadata;
  const secrets = new Map<string, Secret | undefined>();
  const configMaps = new Map<string, ConfigMap | undefined>();
  for (const name of names.Secret)
    secrets.set(name, await client.get(SECRETS, keyIn(namespace, name)));
  for (const name of names.ConfigMap)
    configMaps.set(name, await client.get(CONFIG_MAPS, keyIn(namespace, name)));
  return { Secret: (name) => secrets.get(name), ConfigMap: (name) => configMaps.get(name) };
}
