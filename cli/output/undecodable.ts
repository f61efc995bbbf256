/** The warning of `keelson up` and `keelson status` about stored objects that cannot be decoded. */
import type { DecodeFailure } from '../../apiserver/cacher';
import { quoteForShell } from '../../base/encoding/shell';

const OBJECTS_SHOWN_MAX = 5;

/** Names the first few objects, each with its remedy. Yields nothing if there are none. */
export function* undecodableLines(
  failures: readonly DecodeFailure[],
  { dataDir, isEtcd }: { readonly dataDir: string; readonly isEtcd: boolean },
): Generator<string> {
  if (failures.length === 0) return;
  const count = failures.length === 1 ? '1 stored object' : `${failures.length} stored objects`;
  yield `WARNING: cannot decode ${count}. Reads, lists and watches that include one fail.`;
  for (const { key, reason, needsKey } of failures.slice(0, OBJECTS_SHOWN_MAX)) {
    const remove = isEtcd
      ? `etcdctl del ${quoteForShell(key)}`
      : `keelson kv delete ${quoteForShell(key)} --data-dir ${quoteForShell(dataDir)}`;
    yield `  ${key}: ${reason}`;
    yield needsKey ? '    Check --encryption-provider-config.' : `    To remove it: ${remove}`;
  }
  if (failures.length > OBJECTS_SHOWN_MAX) {
    yield '  To list all: kubectl get --raw /keelson/v1/undecodable';
  }
}
