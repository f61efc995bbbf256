/** Warnings about a pod's volumes (k8s: pkg/api/pod/warnings.go). */
import type { FeatureGates } from '../../../../../features';
import { listAt, objectsAt, textAt, valueAt } from '../../../../../machinery/fields';
import type { JsonObject } from '../../../../../machinery/object';
import { claimSpecWarnings } from '../../../validation/claims';
import { COMPARED_ITEMS_MAX } from './limits';

const removed = (deprecated: string, gone: string): string =>
  `deprecated in ${deprecated}, non-functional in ${gone}+`;

const deprecatedSources: ReadonlyMap<string, string> = new Map([
  ['cephfs', removed('v1.28', 'v1.31')],
  ['flocker', removed('v1.22', 'v1.25')],
  ['gitRepo', 'deprecated in v1.11, and disabled by default in v1.33+'],
  ['glusterfs', removed('v1.25', 'v1.26')],
  ['photonPersistentDisk', removed('v1.11', 'v1.16')],
  ['quobyte', removed('v1.22', 'v1.25')],
  ['rbd', removed('v1.28', 'v1.31')],
  ['scaleIO', removed('v1.16', 'v1.22')],
  ['storageos', removed('v1.22', 'v1.25')],
]);

/** Warnings about the volumes of the spec at `at`. */
export function* volumeWarnings(
  gates: FeatureGates,
  spec: JsonObject,
  at: string,
): Iterable<string> {
  const volumes = objectsAt(spec, 'volumes');
  for (const [i, volume] of volumes.entries()) {
    const path = `${at}.volumes[${i}]`;
    for (const source of Object.keys(volume)) {
      const isStillOn = source === 'gitRepo' && !gates.isEnabled('GitRepoDisabledWarning');
      const notice = isStillOn ? 'deprecated in v1.11' : deprecatedSources.get(source);
      if (notice === undefined) continue;
      yield `${path}.${source === 'storageos' ? 'storageOS' : source}: ${notice}`;
    }
    const claim = valueAt(volume, 'ephemeral', 'volumeClaimTemplate', 'spec');
    if (claim === undefined) continue;
    yield* claimSpecWarnings(claim, `${path}.ephemeral.volumeClaimTemplate.spec`);
  }
  for (const volume of volumes) yield* overlapWarnings(gates, volume);
}

/** A file in a volume, and the volume or projection that it comes from. */
interface VolumeFile {
  readonly path: string;
  readonly source: JsonObject;
}

function filesOf(source: JsonObject): readonly VolumeFile[] {
  const { configMap, secret, downwardAPI, serviceAccountToken } = source;
  const items =
    serviceAccountToken === undefined
      ? listAt(configMap ?? secret ?? downwardAPI, 'items')
      : [serviceAccountToken];
  return items.map((item) => ({ path: textAt(item, 'path').replace(/(?<!\/)\/+$/, ''), source }));
}

function describe({ configMap, secret, downwardAPI, projected }: JsonObject): string {
  if (projected !== undefined) return 'Projected';
  if (configMap !== undefined) return `ConfigMap ${JSON.stringify(textAt(configMap, 'name'))}`;
  if (secret !== undefined) {
    return `Secret ${JSON.stringify(textAt(secret, 'secretName') || textAt(secret, 'name'))}`;
  }
  return downwardAPI === undefined ? 'ServiceAccountToken' : 'DownwardAPI';
}

function contains(folder: string, path: string): boolean {
  return path === folder || (path[folder.length] === '/' && path.startsWith(folder));
}

function* overlapWarnings(gates: FeatureGates, volume: JsonObject): Iterable<string> {
  const subject = (): string => `volume "${textAt(volume, 'name')}" (${describe(volume)})`;
  const shown = ({ path, source }: VolumeFile): string =>
    JSON.stringify(path) + (source === volume ? '' : ` (${describe(source)})`);
  const earlier: VolumeFile[] = [];
  let files: readonly VolumeFile[] = [];
  for (const source of [volume, ...objectsAt(volume, 'projected', 'sources')]) {
    if (Object.keys(source).length === 0) {
      yield `${subject()} has no sources provided`;
      continue;
    }
    const own = filesOf(source);
    if (own.length > 0 || gates.isEnabled('ProjectedPathsPerSource')) files = own;
    for (const file of files) {
      for (const other of earlier) {
        if (!contains(file.path, other.path) && !contains(other.path, file.path)) continue;
        yield `${subject()}: overlapping paths: ${shown(file)} with ${shown(other)}`;
      }
      if (earlier.length < COMPARED_ITEMS_MAX) earlier.push(file);
    }
  }
}
