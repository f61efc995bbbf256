/** The files of ConfigMap, Secret, downward API and projected volumes. Pure. */
import { utf8 } from '../../../base/encoding/bytes';
import type {
  ConfigMapProjection,
  Pod,
  ServiceAccountTokenProjection,
  Volume,
  VolumeProjection,
} from '../../../apiserver/controllers';
import type { VolumeFile } from '../../pod-runtime';
import { fieldValue, resourceValue, type Placement } from '../downward-api';
import type { Sources } from './environment';

export interface VolumeParts extends Placement {
  readonly sources: Sources;
  readonly tokenOf: (projection: ServiceAccountTokenProjection) => string;
}

type Content = Omit<VolumeFile, 'mode'> & { readonly mode?: number | undefined };

const DEFAULT_MODE = 0o644;

/** Any volume with files, as a projected one. Undefined for other volumes. */
export function projectionsOf(volume: Volume): readonly VolumeProjection[] | undefined {
  const { secret, configMap, downwardAPI, projected } = volume;
  if (projected !== undefined) return projected.sources ?? [];
  if (secret !== undefined) return [{ secret: { ...secret, name: secret.secretName } }];
  if (configMap !== undefined) return [{ configMap }];
  return downwardAPI && [{ downwardAPI }];
}

/** Undefined for a volume that starts empty. Throws if a required object or key is missing. */
export function volumeFiles(volume: Volume, parts: VolumeParts): readonly VolumeFile[] | undefined {
  const contents = projectionsOf(volume)?.flatMap((each) => contentsOf(each, parts));
  if (contents === undefined) return undefined;
  const { defaultMode = DEFAULT_MODE } =
    volume.projected ?? volume.secret ?? volume.configMap ?? volume.downwardAPI ?? {};
  // Of two sources with the same path, the later one wins.
  const byPath = new Map(contents.map((each) => [each.path, each]));
  const files = [...byPath.values()].map((each) => ({ ...each, mode: each.mode ?? defaultMode }));
  const gid = parts.pod.spec.securityContext?.fsGroup;
  return gid === undefined
    ? files
    : files.map((each) => ({ ...each, gid, mode: each.mode | 0o440 }));
}

function contentsOf(projection: VolumeProjection, parts: VolumeParts): readonly Content[] {
  const { secret, configMap, downwardAPI, serviceAccountToken: token } = projection;
  if (token !== undefined)
    return [{ path: token.path, content: utf8(parts.tokenOf(token)), ...tokenAccess(parts.pod) }];
  if (secret !== undefined) {
    const object = parts.sources.Secret(secret.name ?? '');
    return selected('secret', secret, object && decoded(object.data, 'base64'));
  }
  if (configMap !== undefined) {
    const object = parts.sources.ConfigMap(configMap.name ?? '');
    const all = object && [
      ...decoded(object.data, 'utf8'),
      ...decoded(object.binaryData, 'base64'),
    ];
    return selected('configmap', configMap, all);
  }
  return (downwardAPI?.items ?? []).map(({ path, mode, fieldRef, resourceFieldRef }) => {
    const text =
      resourceFieldRef === undefined
        ? fieldValue(parts.pod, fieldRef?.fieldPath ?? '')
        : resourceValue(parts, resourceFieldRef);
    return { path, mode, content: utf8(text) };
  });
}

/** k8s: a token is private to `fsGroup`, or to the user of all containers. */
function tokenAccess({ spec }: Pod): Pick<Content, 'mode' | 'uid'> {
  const { runAsUser, fsGroup } = spec.securityContext ?? {};
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  const users = new Set(containers.map((each) => each.securityContext?.runAsUser ?? runAsUser));
  const [uid] = users.size === 1 ? users : [];
  return (uid ?? fsGroup) === undefined ? {} : { mode: 0o600, uid };
}

function decoded(
  data: Readonly<Record<string, string>> | undefined,
  encoding: 'utf8' | 'base64',
): readonly Content[] {
  return Object.entries(data ?? {}).map(([path, text]) => ({
    path,
    content: Buffer.from(text, encoding),
  }));
}

function selected(
  kind: string,
  { name = '', items = [], optional = false }: ConfigMapProjection,
  all: readonly Content[] | undefined,
): readonly Content[] {
  if (all === undefined && !optional) throw new Error(`${kind} "${name}" not found`);
  if (items.length === 0) return all ?? [];
  return items.flatMap(({ key, path, mode }) => {
    const content = all?.find((each) => each.path === key)?.content;
    if (content !== undefined) return [{ path, mode, content }];
    if (optional) return [];
    throw new Error(`${kind} "${name}" has no key ${key}`);
  });
}
