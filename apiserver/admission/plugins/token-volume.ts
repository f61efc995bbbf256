/** The projected volume from which in-cluster clients read their token, CA and namespace. */
import type { Random } from '../../../base/ports/random';
import { objectsAt, textAt } from '../../machinery/fields';
import { generateName } from '../../machinery/generate-name';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { withSpec } from './pods';

const NAME_PREFIX = 'kube-api-access-';
const MOUNT_PATH = '/var/run/secrets/kubernetes.io/serviceaccount';

const PROJECTED: JsonObject = {
  sources: [
    // Kubernetes recognises automatically mounted tokens by this odd lifetime.
    { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
    { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
    {
      downwardAPI: {
        items: [
          { path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } },
        ],
      },
    },
  ],
  defaultMode: 0o644,
};

/** Mounts the volume in every container that mounts nothing at its path. */
export function withTokenVolume(pod: KubernetesObject, random: Random): KubernetesObject {
  const lists = ['initContainers', 'containers'].filter((list) =>
    objectsAt(pod, 'spec', list).some(needsMount),
  );
  if (lists.length === 0) return pod;
  const volumes = objectsAt(pod, 'spec', 'volumes');
  const existing = volumes
    .map((volume) => textAt(volume, 'name'))
    .find((each) => each.startsWith(NAME_PREFIX));
  const name = existing ?? generateName(NAME_PREFIX, random);
  const fields: Record<string, readonly JsonObject[]> = {
    volumes: existing === undefined ? [...volumes, { name, projected: PROJECTED }] : volumes,
  };
  for (const list of lists) {
    fields[list] = objectsAt(pod, 'spec', list).map((container) => withMount(container, name));
  }
  return withSpec(pod, fields);
}

function needsMount(container: JsonObject): boolean {
  return objectsAt(container, 'volumeMounts').every(({ mountPath }) => mountPath !== MOUNT_PATH);
}

function withMount(container: JsonObject, name: string): JsonObject {
  if (!needsMount(container)) return container;
  const mount = { name, readOnly: true, mountPath: MOUNT_PATH };
  return { ...container, volumeMounts: [...objectsAt(container, 'volumeMounts'), mount] };
}
