/**
 * Distributes endpoints over EndpointSlices with few writes: an endpoint stays in its slice, new
 * ones fill the slices that have room, and an emptied slice is reused before one is created.
 */
import { sameStatus, type Endpoint, type EndpointSlice } from '../../apiserver/controllers';
import { inSliceOrder } from './port-order';

/** What one slice holds, or with any number of endpoints, what several are to hold. */
export interface SliceContent {
  readonly addressType: EndpointSlice['addressType'];
  readonly ports: NonNullable<EndpointSlice['ports']>;
  readonly endpoints: readonly Endpoint[];
}

/** The result of {@link packSlices}. */
export interface Packing {
  /** All slices that are to exist, each with the stored one that it replaces. */
  readonly slices: readonly { content: SliceContent; stored: EndpointSlice | undefined }[];
  readonly surplus: readonly EndpointSlice[];
}

/** Entries of one address type and port list may share a slice. An empty one gets a slice too. */
export function packSlices(
  wanted: readonly SliceContent[],
  stored: readonly EndpointSlice[],
  endpointsMax: number,
): Packing {
  const filled = merge(wanted).flatMap((group) => {
    const own = stored.filter((slice) => shapeOf(slice) === shapeOf(group));
    return fill(group, own, endpointsMax);
  });
  const used = new Set(filled.map((each) => each.stored));
  const spare = new Set(stored.filter((slice) => !used.has(slice)));
  const slices = filled.map((each) => {
    if (each.stored !== undefined) return each;
    // The address type of a slice is immutable.
    const reused = [...spare].find(({ addressType }) => addressType === each.content.addressType);
    if (reused !== undefined) spare.delete(reused);
    return { ...each, stored: reused };
  });
  return { slices, surplus: [...spare] };
}

/** Whether a stored slice has this content. */
export function hasContent(slice: EndpointSlice, content: SliceContent): boolean {
  return shapeOf(slice) === shapeOf(content) && sameStatus(slice.endpoints, content.endpoints);
}

function shapeOf({ addressType, ports }: EndpointSlice | SliceContent): string {
  const names = (ports ?? []).map((each) => [
    each.name,
    each.port,
    each.protocol,
    each.appProtocol,
  ]);
  return [addressType, ...names.map(String).sort()].join(' ');
}

function identityOf({ addresses, targetRef }: Endpoint): string {
  return `${String(addresses)} ${targetRef?.name ?? ''}`;
}

function merge(entries: readonly SliceContent[]): SliceContent[] {
  const groups = new Map<string, SliceContent & { endpoints: Endpoint[] }>();
  for (const entry of entries) {
    const shape = shapeOf(entry);
    const group = groups.getOrInsertComputed(shape, () => ({
      ...entry,
      ports: inSliceOrder(entry.ports),
      endpoints: [] as Endpoint[],
    }));
    group.endpoints.push(...entry.endpoints);
  }
  return [...groups.values()];
}

function fill(
  group: SliceContent,
  stored: readonly EndpointSlice[],
  endpointsMax: number,
): Packing['slices'] {
  const unplaced = new Map(group.endpoints.map((each) => [identityOf(each), each]));
  const take = (old: Endpoint): Endpoint[] => {
    const endpoint = unplaced.get(identityOf(old));
    unplaced.delete(identityOf(old));
    return endpoint === undefined ? [] : [endpoint];
  };
  const bins: { stored: EndpointSlice | undefined; endpoints: Endpoint[] }[] = stored
    .map((slice) => ({ stored: slice, endpoints: (slice.endpoints ?? []).flatMap(take) }))
    .filter(({ endpoints }) => endpoints.length > 0);
  const rest = [...unplaced.values()];
  for (const { endpoints } of bins)
    endpoints.push(...rest.splice(0, endpointsMax - endpoints.length));
  while (rest.length > 0 || bins.length === 0) {
    bins.push({ stored: undefined, endpoints: rest.splice(0, endpointsMax) });
  }
  return bins.map(({ stored, endpoints }) => ({ stored, content: { ...group, endpoints } }));
}
