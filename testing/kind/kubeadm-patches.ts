/** Reads the patches for kubeadm as flat settings, and remembers which of them were never read. */
import { isAtLeast, type KubernetesVersion } from '../../apiserver/features';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import { Section } from '../../setup/kubeconfig/section';
import { parseDocuments, parseValues } from './config-file';

/** What selects a document, log levels, and a behaviour that keelson always has. */
const IRRELEVANT = /^\w+\.(kind|apiVersion|metadata\.name)$|Args\.(v|enable-aggregator-routing)$/;

/** A field that has a program's flags, as a map or as a list of names and values. */
const FLAGS = /extraArgs$/i;

/** By version of kubeadm's configuration, the latest or first Kubernetes that kind uses it for. */
const TAKEN_BY: Readonly<Record<string, KubernetesVersion>> = {
  'kubeadm.k8s.io/v1beta3': '1.35',
  'kubeadm.k8s.io/v1beta4': '1.36',
};

/** What the patches of a Node apply to. */
interface Target {
  readonly version: KubernetesVersion;
  /** kubeadm initializes the cluster on one Node, and joins the others. */
  readonly step: 'Init' | 'Join';
  /** By path, the values that kind sets before the patches. */
  readonly ofKind: Readonly<Record<string, string>>;
}

/** A merge patch, or the operations of a JSON patch, for one kind of document. */
interface Patch {
  readonly kind: string;
  readonly apiVersion: string;
  readonly content: Section | readonly Section[];
}

/** The patches of one Node. A path reads `ClusterConfiguration.apiServer.extraArgs.v`. */
export class KubeadmPatches {
  readonly #values: Map<string, Json>;

  /** `owners` are the cluster and the Node. Later patches win. */
  constructor(owners: readonly Section[], { version, step, ofKind }: Target) {
    this.#values = new Map(Object.entries(ofKind));
    const current = `kubeadm.k8s.io/${isAtLeast(version, '1.36') ? 'v1beta4' : 'v1beta3'}`;
    const unread = step === 'Init' ? /^Join/ : /^(Init|Cluster)/;
    const patches = owners.flatMap(patchesOf).filter(({ kind }) => !unread.test(kind));
    const kinds = patches.filter((each) => each.apiVersion === current).map(({ kind }) => kind);
    checkSkippedFlags(patches, current, version);
    for (const { kind, apiVersion, content } of patches) {
      if (applies(apiVersion, current)) {
        if (content instanceof Section) this.#add(kind, content);
        else for (const operation of content) this.#apply(kind, operation);
      } else if (!kinds.includes(kind)) {
        // A file for several versions has each patch twice.
        this.#values.set(`${kind} for ${apiVersion} (Kubernetes ${version} takes ${current})`, '');
      }
    }
  }

  /** The paths that were set, but not taken. */
  get remaining(): readonly string[] {
    return [...this.#values.keys()].filter((path) => !IRRELEVANT.test(path));
  }

  /** Takes a list, or the comma-separated value of a flag. */
  takeList(path: string): readonly string[] {
    const items = this.#takeAll(path).flatMap((text) => text.split(','));
    return items.map((item) => item.trim()).filter((item) => item !== '');
  }

  /** Takes the flags below `extraArgs` that are left. A repeated flag has a pair for each value. */
  takeFlags(extraArgs: string): readonly (readonly [name: string, value: string])[] {
    return this.remaining
      .filter((path) => path.startsWith(`${extraArgs}.`))
      .flatMap((path) =>
        this.#takeAll(path).map((value) => [path.slice(extraArgs.length + 1), value] as const),
      );
  }

  #takeAll(path: string): readonly string[] {
    const taken = this.#take(path);
    return isJsonArray(taken.value(path)) ? taken.texts(path) : [taken.text(path)];
  }

  /** Takes a list of maps; undefined if no patch sets it. */
  takeSections(path: string): readonly Section[] | undefined {
    return this.#values.has(path) ? this.#take(path).sections(path) : undefined;
  }

  #take(path: string): Section {
    const taken = new Section({ [path]: this.#values.get(path) }, '');
    this.#values.delete(path);
    return taken;
  }

  #add(parent: string, section: Section): void {
    for (const name of section.names) {
      const path = `${parent}.${name}`;
      const value = section.value(name);
      if (value === undefined) this.#values.delete(path);
      else if (isJsonObject(value)) this.#add(path, section.section(name));
      else if (name === 'certSANs') this.#append(path, ...section.texts(name));
      else if (!FLAGS.test(name)) this.#values.set(path, value);
      else {
        for (const flag of section.sections(name))
          this.#values.set(`${path}.${flag.text('name')}`, flag.text('value'));
      }
    }
  }

  /** One operation of a JSON patch. An index would count the items that kind itself adds. */
  #apply(kind: string, operation: Section): void {
    const op = operation.text('op');
    const names = operation.text('path').split('/').slice(1);
    const last = names.at(-1) ?? '';
    const parent = [kind, ...names.slice(0, -1)].join('.');
    const path = `${parent}.${last}`;
    const value = operation.value('value');
    if (op === 'test') return;
    if (!['add', 'replace', 'remove'].includes(op) || names.some((name) => /^\d+$/.test(name))) {
      if (/\.apiServer\.extra(Args|Volumes)\./.test(path))
        throw new Error(`keelson cannot apply "${op}" to ${path}: use kubeadmConfigPatches`);
      this.#values.set(path, '');
    } else if (last !== '-') {
      for (const each of this.#values.keys())
        if (`${each}.`.startsWith(`${path}.`)) this.#values.delete(each);
      this.#add(parent, new Section({ [last]: value }, parent));
    } else if (FLAGS.test(parent)) {
      const flag = operation.section('value');
      this.#append(`${parent}.${flag.text('name')}`, flag.text('value'));
    } else this.#append(parent, value ?? '');
  }

  #append(path: string, ...items: readonly Json[]): void {
    const known = this.#values.get(path) ?? [];
    this.#values.set(path, [...(isJsonArray(known) ? known : [known]), ...items]);
  }
}

function applies(apiVersion: string, current: string): boolean {
  return !apiVersion.startsWith('kubeadm.') || apiVersion === current;
}

/** Throws for a flag of the API server that only the patches for other versions set. */
function checkSkippedFlags(patches: readonly Patch[], current: string, version: string): void {
  const applied = patches.filter((each) => applies(each.apiVersion, current)).flatMap(apiFlagsOf);
  for (const patch of patches) {
    const lost = apiFlagsOf(patch).filter(
      (name) => !applied.includes(name) && !IRRELEVANT.test(`extraArgs.${name}`),
    );
    if (lost.length === 0) continue;
    const other = TAKEN_BY[patch.apiVersion];
    const remedy = other && `, or pass \`--kubernetes-version ${other}\` to \`keelson kind\``;
    throw new Error(
      `the API server would not get ${lost.join(', ')}: the patch is for ${patch.apiVersion}, ` +
        `and Kubernetes ${version} takes ${current}. Write the patch for that${remedy ?? ''}.`,
    );
  }
}

/** The names of the API server's flags that a patch sets. */
function apiFlagsOf({ kind, content }: Patch): readonly string[] {
  if (kind !== 'ClusterConfiguration') return [];
  if (content instanceof Section) return flagNames(content.section('apiServer'), 'extraArgs');
  return content.flatMap((operation) => {
    if (!['add', 'replace'].includes(operation.text('op'))) return [];
    const path = operation.text('path');
    if (path === '/apiServer') return flagNames(operation.section('value'), 'extraArgs');
    if (path === '/apiServer/extraArgs') return flagNames(operation, 'value');
    const item = /^\/apiServer\/extraArgs\/([^/]+)$/.exec(path)?.[1];
    if (item === undefined) return [];
    return /^(-|\d+)$/.test(item) ? operation.section('value').text('name') : item;
  });
}

function flagNames(owner: Section, field: string): readonly string[] {
  if (isJsonArray(owner.value(field)))
    return owner.sections(field).map((each) => each.text('name'));
  const flags = owner.section(field);
  return flags.names.filter((name) => flags.value(name) !== undefined);
}

/** In the order in which kind applies them. */
function patchesOf(owner: Section): readonly Patch[] {
  const merges = owner.texts('kubeadmConfigPatches').flatMap(parseDocuments);
  return [
    ...merges.map((content) => {
      return { kind: content.text('kind'), apiVersion: content.text('apiVersion'), content };
    }),
    ...owner.sections('kubeadmConfigPatchesJSON6902').map((each) => ({
      kind: each.text('kind'),
      apiVersion: `${each.text('group')}/${each.text('version')}`,
      content: new Section({ patch: parseValues(each.text('patch'))[0] }, '').sections('patch'),
    })),
  ];
}
