/**
 * The default namespaces, roles and APIServices as stored bytes, which the build records from a
 * real bootstrap. Creating them through the API would be a third of a start. The image has no
 * certificate or key, and each server gives its objects new uids and timestamps.
 */
import type { ControllerName } from '../../apiserver/controllers';
import type { KubernetesVersion } from '../../apiserver/features';
import { formatTime } from '../../apiserver/machinery/time';
import { newUid } from '../../apiserver/registry';
import { utf8 } from '../../base/encoding/bytes';
import { readApiFile } from '../../base/node';
import type { ServiceContext } from '../../runtime/service';
import type { Entry, State } from '../../runtime/library/api/state-changes';

/** The name of a version's image in `dist/api`. */
export function imageFile(version: KubernetesVersion): string {
  return `bootstrap-${version}.json`;
}

/** The content of that file. */
export interface BootstrapImage {
  /** Every timestamp in the values. */
  readonly time: string;
  /** By key. */
  readonly values: Readonly<Record<string, string>>;
  /** The values that the cluster-role-aggregation controller then changes. */
  readonly aggregated: Readonly<Record<string, string>>;
}

/** The state after the bootstrap step `defaults`, with the version's default gates. */
export function loadBootstrapImage(
  version: KubernetesVersion,
  controllers: readonly ControllerName[],
  context: ServiceContext,
): State {
  const image = JSON.parse(readApiFile(imageFile(version))) as BootstrapImage;
  const aggregated = controllers.includes('cluster-role-aggregation') ? image.aggregated : {};
  const now = formatTime(context.clock.wallMs());
  const random = context.random.fork('bootstrap-image');
  const state = new Map<string, Entry>();
  for (const [key, recorded] of Object.entries({ ...image.values, ...aggregated })) {
    const text = recorded
      .replaceAll(image.time, now)
      .replace(/"uid":"[^"]*"/, `"uid":"${newUid(random)}"`);
    state.set(key, { value: utf8(text), ttlSeconds: undefined });
  }
  return state;
}
