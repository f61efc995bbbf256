/**
 * Replaces the values that differ in every run with aliases that do not: generated names, uids,
 * allocated addresses and ports, Nodes, container IDs and times. They are recognized wherever an
 * operator copies them. A reference to a deleted object keeps a distinct alias.
 */
import { numberAt, objectsAt, textAt, textsAt } from '../../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../../apiserver/machinery/object';
import { objectOf, type ObjectChange } from './recording';
import type { Step } from './scenario';

/** The names that the operator makes up itself, learned from clean runs. */
export interface NameRules {
  /** `Kind/name` of the objects that are in more than one run. */
  readonly stable: ReadonlySet<string>;
  /** By kind: any other name with one of these prefixes is generated. Longest first. */
  readonly prefixes: ReadonlyMap<string, readonly string[]>;
  /** The Nodes and node ports that the steps name. The cluster did not choose those. */
  readonly given: ReadonlySet<string>;
}

const NO_RULES: NameRules = { stable: new Set(), prefixes: new Map(), given: new Set() };

const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const TIME = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?/g;
/** Without the lookbehinds, a long value such as a certificate would take quadratic time. */
const IPV4 = /(?<!\d)\d+\.\d+\.\d+\.\d+/g;
/** An address of a simulated Pod or Node, also in a DNS name. It need not be among the changes. */
const SIMULATED_ADDRESS = /(?<![\d.])198([.-])1[89]\1\d+\1\d+/g;
const NODE = /keelson-node-\d+/g;
const NODE_PORT = /(?<=^|:)\d{5}\b/g;
const CONTAINER_ID = /(?<!\w)\w+:\/\/[0-9a-f]{64}/g;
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
  readonly #ports = new Set<string>();
  /** Caches the results of `text`. Most texts recur, such as keys and the CA of each webhook. */
  readonly #texts = new Map<string, string>();
  /** Whether Node names are replaced. Not if a step names a Node, since the choice then matters. */
  readonly #hidesNodes: boolean;

  constructor(changes: readonly ObjectChange[], rules = NO_RULES) {
    this.#rules = rules;
    this.#hidesNodes = ![...rules.given].some((each) => each.match(NODE));
    for (const change of changes) {
      const object = objectOf(change);
      const { name = '', uid = '' } = object.metadata;
      if (change.previous === undefined) this.#addName(object);
      const state = change.current === undefined ? 'deleted ' : '';
      this.#uids.set(uid, `<uid of ${state}${object.kind ?? ''} ${this.name(name)}>`);
      for (const address of allocatedAddresses(object)) this.#addresses.add(address);
      for (const port of nodePorts(object)) if (!rules.given.has(port)) this.#ports.add(port);
    }
  }

  /** A name with `*` for each generated part. */
  name(name: string): string {
    return this.#replaceNames(name).replace(UUID, '*');
  }

  /** Any text in an object. */
  text(text: string): string {
    return this.#texts.getOrInsertComputed(text, () => this.#replaceAll(text));
  }

  #replaceAll(text: string): string {
    return this.#replaceNames(text)
      .replace(UUID, (uid) => this.#uids.get(uid) ?? '<uid>')
      .replace(TIME, '<time>')
      .replace(IPV4, (address) => (this.#addresses.has(address) ? '<address>' : address))
      .replace(SIMULATED_ADDRESS, '<address>')
      .replace(NODE, (node) => (this.#hidesNodes ? '<node>' : node))
      .replace(NODE_PORT, (port) => (this.#ports.has(port) ? '<node port>' : port))
      .replace(CONTAINER_ID, '<container>')
      .replace(TOKEN_VOLUME, '*');
  }

  /** A number in a field that holds a port. */
  port(port: number): number | string {
    return this.#ports.has(String(port)) ? '<node port>' : port;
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

function nodePorts(object: KubernetesObject): readonly string[] {
  if (object.kind !== 'Service') return [];
  const ports = objectsAt(object, 'spec', 'ports').map((each) => numberAt(each, 'nodePort'));
  return [...ports, numberAt(object, 'spec', 'healthCheckNodePort')].flatMap((port) =>
    port === undefined ? [] : [String(port)],
  );
}

/** A name is generated if it is in one run only, and every run has such a name of that kind. */
export function learnNames(
  runs: readonly (readonly ObjectChange[])[],
  steps: readonly Step[],
): NameRules {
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
  const text = JSON.stringify(steps);
  const given = new Set([...(text.match(NODE) ?? []), ...(text.match(/\b\d{5}\b/g) ?? [])]);
  return { stable, prefixes, given };
}

/** The prefixes that end with a separator, longest first. */
function prefixesOf(name: string): readonly string[] {
  return [...name.matchAll(/[/.-]/g)].map(({ index }) => name.slice(0, index + 1)).reverse();
}
