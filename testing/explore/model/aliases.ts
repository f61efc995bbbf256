/**
 * Replaces the values that differ in every run with aliases that do not: generated names, uids,
 * allocated addresses and times. A reference to a deleted object keeps a distinct alias.
 */
import { objectsAt, textAt, textsAt } from '../../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../../apiserver/machinery/object';
import { objectOf, type ObjectChange } from './recording';

/** The names that the operator makes up itself, learned from clean runs. */
export interface NameRules {
  /** `Kind/name` of the objects that are in more than one run. */
  readonly stable: ReadonlySet<string>;
  /** By kind: any other name with one of these prefixes is generated. Longest first. */
  readonly prefixes: ReadonlyMap<string, readonly string[]>;
}

const NO_RULES: NameRules = { stable: new Set(), prefixes: new Map() };

const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const TIME = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?/g;
const IPV4 = /\d+\.\d+\.\d+\.\d+/g;
const TOKEN_VOLUME = /(?<=kube-api-access-)\w{5}/g;

/** The server cuts `generateName` to this length, and appends five characters. */
const PREFIX_LENGTH_MAX = 58;

/** The aliases of one run, up to some point in it. */
export class Aliases {
  readonly #rules: NameRules;
  /** Longest first, because a Pod's name may contain that of its Job. */
  #names: (readonly [name: string, alias: string])[] = [];
  readonly #uids = new Map<string, string>();
  readonly #addresses = new Set<string>();

  constructor(changes: readonly ObjectChange[], rules = NO_RULES) {
    this.#rules = rules;
    for (const change of changes) {
      const object = objectOf(change);
      const { name = '', uid = '' } = object.metadata;
      if (change.previous === undefined) this.#addName(object);
      const state = change.current === undefined ? 'deleted ' : '';
      this.#uids.set(uid, `<uid of ${state}${object.kind ?? ''} ${this.name(name)}>`);
      for (const address of allocatedAddresses(object)) this.#addresses.add(address);
    }
  }

  /** A name with `*` for each generated part. */
  name(name: string): string {
    return this.#replaceNames(name).replace(UUID, '*');
  }

  /** Any text in an object. */
  text(text: string): string {
    return this.#replaceNames(text)
      .replace(UUID, (uid) => this.#uids.get(uid) ?? '<uid>')
      .replace(TIME, '<time>')
      .replace(IPV4, (address) => (this.#addresses.has(address) ? '<address>' : address))
      .replace(TOKEN_VOLUME, '*');
  }

  #replaceNames(text: string): string {
    return this.#names.reduce((rest, [name, alias]) => rest.replaceAll(name, alias), text);
  }

  #addName({ kind = '', metadata: { name = '', generateName = '' } }: KubernetesObject): void {
    const prefix = generateName.slice(0, PREFIX_LENGTH_MAX);
    const isGenerated =
      prefix !== '' && name.startsWith(prefix) && name.length === prefix.length + 5;
    const alias = isGenerated ? `${this.name(prefix)}*` : this.name(name);
    const learned = this.#rules.stable.has(`${kind}/${alias}`)
      ? undefined
      : this.#rules.prefixes.get(kind)?.find((each) => alias.startsWith(each));
    if (learned === undefined && !isGenerated) return;
    this.#names.push([name, learned === undefined ? alias : `${learned}*`]);
    this.#names.sort(([a], [b]) => b.length - a.length);
  }
}

function allocatedAddresses(object: KubernetesObject): readonly string[] {
  if (object.kind === 'Pod') {
    return [textAt(object, 'status', 'podIP'), textAt(object, 'status', 'hostIP')];
  }
  if (object.kind !== 'Service') return [];
  const balancers = objectsAt(object, 'status', 'loadBalancer', 'ingress');
  return [...textsAt(object, 'spec', 'clusterIPs'), ...balancers.map((each) => textAt(each, 'ip'))];
}

/** A name is generated if it is in one run only, and every run has such a name of that kind. */
export function learnNames(runs: readonly (readonly ObjectChange[])[]): NameRules {
  const namesByRun = runs.map((changes) => {
    const aliases = new Aliases(changes);
    const objects = changes.map(objectOf);
    return new Set(
      objects.map(({ kind = '', metadata }) => `${kind}/${aliases.name(metadata.name ?? '')}`),
    );
  });
  const isShared = (name: string): boolean => namesByRun.filter((run) => run.has(name)).length > 1;
  const stable = new Set(namesByRun.flatMap((run) => [...run].filter(isShared)));
  const unique = namesByRun.map((run) => [...run].filter((name) => !stable.has(name)));
  const prefixes = new Map<string, string[]>();
  for (const name of unique[0] ?? []) {
    const prefix = prefixesOf(name).find((each) =>
      unique.every((run) => run.some((other) => other.startsWith(each))),
    );
    if (prefix === undefined) continue;
    const [kind = '', rest = ''] = prefix.split('/');
    const known = [...new Set(prefixes.get(kind)).add(rest)];
    prefixes.set(
      kind,
      known.toSorted((a, b) => b.length - a.length),
    );
  }
  return { stable, prefixes };
}

/** The prefixes that end with a separator, longest first. */
function prefixesOf(name: string): readonly string[] {
  return [...name.matchAll(/[/.-]/g)].map(({ index }) => name.slice(0, index + 1)).reverse();
}
