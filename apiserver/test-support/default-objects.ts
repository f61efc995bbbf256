/**
 * The objects of the bootstrap step `defaults`, as the first server of this process stored them.
 * Later servers start with a copy and skip the step, because it takes longer than most tests.
 */
import { prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import type { ApiServerOptions } from '../api-server';
import type { ModelWrite } from '../storage/test-support/model-kv';
import type { TestKv } from './etcd-test-kv';

type Options = Partial<ApiServerOptions>;

/** The key segments under which the default objects are stored. */
const SEGMENTS = [
  'apiregistration.k8s.io',
  'clusterrolebindings',
  'clusterroles',
  'flowschemas',
  'namespaces',
  'priorityclasses',
  'prioritylevelconfigurations',
  'rolebindings',
  'roles',
];

const kept = new Map<string | undefined, readonly ModelWrite[]>();

/** A key for the options that the defaults depend on; undefined if they cannot be copied. */
function variantOf(options: Options): string | undefined {
  const { kv, keyPrefix, encryption, bootstrap, kubernetesVersion, featureGates } = options;
  if ((kv ?? keyPrefix ?? encryption ?? bootstrap) !== undefined) return undefined;
  return JSON.stringify([kubernetesVersion, featureGates]);
}

/** Fills an empty store. Returns false if no server with such options has started before. */
export async function copyDefaults(kv: TestKv, options: Options): Promise<boolean> {
  const writes = kept.get(variantOf(options));
  if (writes !== undefined) await kv.commit(writes);
  return writes !== undefined;
}

/** Keeps the objects of a server that has just started. */
export async function keepDefaults(kv: TestKv, options: Options): Promise<void> {
  const variant = variantOf(options);
  if (variant === undefined) return;
  const found = SEGMENTS.map(async (segment) => {
    const start = utf8(`/registry/${segment}/`);
    const { keyValues } = await kv.list({ start, end: prefixRangeEnd(start) });
    return keyValues.map(({ key, value }) => ({ key, value }));
  });
  kept.set(variant, (await Promise.all(found)).flat());
}
