/** Finds the webhooks or policies that name a write's API group, without reading the rest. */
import { textsAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { AdmissionAttributes } from '../plugin';

type Configurations = readonly KubernetesObject[];

/** An item, after its position among all. */
type Entry<Item> = readonly [position: number, item: Item];

/** Returns the items that may match a write, in their order. */
export type CandidateLookup<Item> = (
  configurations: Configurations,
  write: Pick<AdmissionAttributes, 'resource' | 'versions'>,
) => readonly Entry<Item>[];

const ANY_GROUP = '*';

/** Indexes each snapshot of configurations once. An item without rules is always a candidate. */
export function candidateLookup<Item>(
  itemsOf: (configurations: Configurations) => readonly Item[],
  rulesOf: (item: Item) => readonly JsonObject[],
): CandidateLookup<Item> {
  const indexes = new WeakMap<Configurations, ReadonlyMap<string, readonly Entry<Item>[]>>();
  const indexOf = (configurations: Configurations): Map<string, Entry<Item>[]> => {
    const index = new Map<string, Entry<Item>[]>();
    for (const entry of itemsOf(configurations).entries()) {
      const rules = rulesOf(entry[1]);
      const groups = rules.flatMap((rule) => textsAt(rule, 'apiGroups'));
      for (const group of new Set(rules.length === 0 ? [ANY_GROUP] : groups)) {
        index.getOrInsert(group, []).push(entry);
      }
    }
    return index;
  };
  return (configurations, { resource, versions }) => {
    const index = indexes.getOrInsertComputed(configurations, indexOf);
    const equivalents = versions?.equivalents.map((each) => each.resource.group) ?? [];
    const groups = new Set([ANY_GROUP, resource.group, ...equivalents]);
    const found = new Set([...groups].flatMap((group) => index.get(group) ?? []));
    return [...found].sort(([a], [b]) => a - b);
  };
}
