/** Reads `kubeadmConfigPatches` as flat settings, and remembers which of them were never read. */
import { isAtLeast, type KubernetesVersion } from '../../apiserver/features';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import { Section } from '../../setup/kubeconfig/section';
import { parseDocuments } from './config-file';

/** What selects a document, log levels, and a behaviour that keelson always has. */
const IRRELEVANT = /^\w+\.(kind|apiVersion|metadata\.name)$|Args\.(v|enable-aggregator-routing)$/;

/** The patches of one Node. A path reads `ClusterConfiguration.apiServer.extraArgs.v`. */
export class KubeadmPatches {
  readonly #values = new Map<string, Json>();

  /** kubeadm initializes the cluster on one Node, and joins the others. Later patches win. */
  constructor(texts: readonly string[], version: KubernetesVersion, step: 'Init' | 'Join') {
    const current = `kubeadm.k8s.io/${isAtLeast(version, '1.36') ? 'v1beta4' : 'v1beta3'}`;
    const unread = step === 'Init' ? /^Join/ : /^(Init|Cluster)/;
    const patches = texts.flatMap(parseDocuments).filter((each) => !unread.test(each.text('kind')));
    const kinds = patches
      .filter((each) => each.text('apiVersion') === current)
      .map((each) => each.text('kind'));
    for (const patch of patches) {
      const kind = patch.text('kind');
      const apiVersion = patch.text('apiVersion');
      if (!apiVersion.startsWith('kubeadm.') || apiVersion === current) this.#add(kind, patch);
      // A file for several versions has each patch twice.
      else if (!kinds.includes(kind))
        this.#values.set(`${kind} for ${apiVersion} (Kubernetes ${version} takes ${current})`, '');
    }
  }

  /** The paths that were set, but not taken. */
  get remaining(): readonly string[] {
    return [...this.#values.keys()].filter((path) => !IRRELEVANT.test(path));
  }

  /** Takes a list, or the comma-separated value of a flag. */
  takeList(path: string): readonly string[] {
    const taken = this.#take(path);
    const items = isJsonArray(taken.value(path)) ? taken.texts(path) : taken.text(path).split(',');
    return items.map((item) => item.trim()).filter((item) => item !== '');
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
      else if (!/extraArgs$/i.test(name)) this.#values.set(path, value);
      else {
        for (const flag of section.sections(name))
          this.#values.set(`${path}.${flag.text('name')}`, flag.text('value'));
      }
    }
  }
}
