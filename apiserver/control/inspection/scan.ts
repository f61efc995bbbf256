/** Visits the objects of a resource in slices, and lets other requests run in between. */
import type { KeyValue } from '../../../store/index';
import { isApiError, serviceUnavailable } from '../../machinery/status';
import { decodePair, type EncodedObject, type KvResource, type Scope } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import type { Catalog } from './catalog';
import type { WriteAuthors } from './write-authors';

export interface InspectionSources extends ControlDependencies {
  readonly authors: WriteAuthors;
}

/** What a request needs to scan. */
export interface ScanContext extends InspectionSources {
  readonly catalog: Catalog;
  readonly signal: AbortSignal;
}

/** An object as bytes; `object` parses them. */
export type Scanned = Pick<EncodedObject, 'path' | 'jsonLength' | 'includes' | 'object'>;

interface Slice {
  readonly objects: Iterable<Scanned>;
  /** The path of the last object. */
  readonly last: string | undefined;
  readonly hasMore: boolean;
}

const SLICE_OBJECTS = 1000;

/**
 * Visits in key order; all namespaces if `namespace` is empty. It is no snapshot, but sees each
 * name at most once. The watch cache serves it if it can, so it needs no quorum.
 */
export async function scan(
  context: Pick<ScanContext, 'scheduler' | 'storages' | 'signal'>,
  { resource, namespace }: { readonly resource: KvResource; readonly namespace: string },
  visit: (object: Scanned) => void,
): Promise<void> {
  const scope = { namespace, name: undefined };
  const flow = context.scheduler.background('inspection');
  let start: string | undefined;
  while (!context.signal.aborted) {
    const cached = context.storages.cacheOf(resource)?.peek(scope, start, SLICE_OBJECTS);
    const { objects, last, hasMore } =
      cached === undefined
        ? await readSlice(resource, scope, start)
        : { objects: cached, last: cached.at(-1)?.path, hasMore: cached.length >= SLICE_OBJECTS };
    await flow.each(objects, visit);
    if (!hasMore || last === undefined) return;
    start = `${last}\0`;
  }
  throw serviceUnavailable('the request was cancelled');
}

async function readSlice(resource: KvResource, scope: Scope, start?: string): Promise<Slice> {
  const range = resource.keys.rangeOf(scope, start);
  const { keyValues, more } = await resource.kv.list(range, { limit: SLICE_OBJECTS });
  const lastKey = keyValues.at(-1)?.key;
  const last = lastKey && resource.keys.pathOf(lastKey);
  return { objects: decoded(resource, keyValues), last, hasMore: more };
}

function* decoded(resource: KvResource, pairs: readonly KeyValue[]): Generator<Scanned> {
  for (const pair of pairs) yield scannedOf(resource, pair);
}

/** An undecodable value still has a name and a size. */
function scannedOf(resource: KvResource, pair: KeyValue): Scanned {
  try {
    return decodePair(resource, pair).encoded;
  } catch (error) {
    if (!isApiError(error)) throw error;
    const path = resource.keys.pathOf(pair.key);
    return { path, jsonLength: pair.value.length, includes: () => false, object: { metadata: {} } };
  }
}
