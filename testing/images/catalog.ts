/** Which images run, and as what: a mapped command, or the content of an archive. */
import { matchesImage, type ImageStore } from '../../workloads';
import { markUsed, readOwners, type LoadedImage } from './archive/image-cache';
import type { ImageDir } from './archive/image-dir';
import { aliasesOf, fullName, repositoryOf } from '../../base/encoding/image-names';
import { bySpecificity, isForProgram, keyOf, type Mapping } from './mappings';

/** What a container is made from. */
export type Origin =
  | { readonly kind: 'mapped'; readonly mapping: Mapping }
  | { readonly kind: 'loaded'; readonly image: LoadedImage };

export interface CatalogOptions {
  readonly mappings: readonly Mapping[];
  readonly dir: ImageDir | undefined;
  readonly failsUnknown: boolean;
  /** Whether the user loads images, and has not asked to simulate the others. */
  readonly failsForgotten?: boolean;
  /** Brings an image from its registry into the cache. */
  readonly pull?: ((image: string, signal: AbortSignal) => Promise<LoadedImage>) | undefined;
  /** Whether the user means to load images, and so may forget one. */
  readonly expectsArchives: boolean;
}

const SIMULATED_IMAGES_MAX = 20;
const MARK_INTERVAL_MS = 60_000;

/** The images of a server and its forks. */
export class Catalog implements ImageStore {
  readonly failsUnknown: boolean;
  readonly failsForgotten: boolean;
  readonly pull: ImageStore['pull'];
  readonly #options: CatalogOptions;
  /** By each of their aliases. */
  readonly #loaded = new Map<string, LoadedImage>();
  readonly #listeners = new Set<() => void>();
  readonly #matched = new Set<Mapping>();
  readonly #used = new Set<Mapping>();
  /** By image, the first container that had it. */
  readonly #simulated = new Map<string, string>();
  /** The repositories of which some container has started. */
  readonly #started = new Set<string>();

  constructor(options: CatalogOptions) {
    this.failsUnknown = options.failsUnknown;
    this.failsForgotten = options.failsForgotten ?? false;
    this.#options = options;
    const { pull } = options;
    this.pull = pull && (async (image, signal) => this.#addPulled(await pull(image, signal)));
  }

  /** Adds the image folder's new images, then `images`. A name leads to its latest image. */
  add(images: readonly LoadedImage[]): void {
    for (const image of [...(this.#options.dir?.readNew() ?? []), ...images]) {
      for (const alias of aliasesOf(image.name, image.digests)) this.#loaded.set(alias, image);
      for (const listener of this.#listeners) listener();
    }
  }

  /** Whether it has an image that is no mapped command, or is set up to get one. */
  expectsImages(): boolean {
    return this.#options.expectsArchives || this.pull !== undefined || this.#loaded.size > 0;
  }

  loadedNames(): readonly string[] {
    return [...new Set([...this.#current().values()].map(({ name }) => name))];
  }

  /** Every full name that leads to a loaded image. */
  loadedAliases(): readonly string[] {
    return [...this.#current().keys()];
  }

  loaded(name: string): LoadedImage | undefined {
    return this.#current().get(fullName(name));
  }

  otherVersionOf(name: string): string | undefined {
    const repository = repositoryOf(fullName(name));
    return this.#current()
      .entries()
      .find(([alias]) => repositoryOf(alias) === repository)?.[1].name;
  }

  runs(image: string): boolean {
    return this.#mappingsOf(image).length > 0 || this.#current().has(fullName(image));
  }

  /** Throws if the image is mapped only for other programs. */
  originOf(image: string, program: string | undefined): Origin {
    const origin = this.#find(image, program);
    if (origin !== undefined) {
      this.#started.add(repositoryOf(fullName(image)));
      return origin;
    }
    const key = program === undefined ? image : `${image}#${program}`;
    throw new Error(`Image ${image} is mapped only for other programs. Add a mapping for ${key}.`);
  }

  inspect(image: string, program: string | undefined): ReturnType<ImageStore['inspect']> {
    const origin = this.#find(image, program);
    if (origin?.kind !== 'loaded') return undefined;
    const { id, config, pulledAs } = origin.image;
    return { id, user: config.user, pulledAs };
  }

  onLoad(listener: () => void, signal: AbortSignal): void {
    this.#listeners.add(listener);
    // While a kubelet listens, another server's load must not evict these images.
    const marking = setInterval(
      () => this.#loaded.forEach(({ root }) => markUsed(root)),
      MARK_INTERVAL_MS,
    ).unref();
    signal.addEventListener('abort', () => {
      this.#listeners.delete(listener);
      clearInterval(marking);
    });
    this.#options.dir?.follow(() => this.#current(), signal);
  }

  noteSimulated(image: string, container: string): void {
    if (this.#simulated.has(image)) return;
    if (this.#simulated.size < SIMULATED_IMAGES_MAX || this.otherVersionOf(image) !== undefined) {
      this.#simulated.set(image, container);
    }
  }

  /** Sentences about each image that was simulated while no loaded tag of it ever ran. */
  missedTags(): readonly string[] {
    if (!this.failsForgotten) return [];
    return [...this.#simulated].flatMap(([image, container]) => {
      const other = this.otherVersionOf(image);
      const hasRun = this.#started.has(repositoryOf(fullName(image)));
      if (other === undefined || hasRun || this.runs(image)) return [];
      return `The loaded image ${other} never ran, but ${image} was simulated (${container}).`;
    });
  }

  /** Sentences about what may have made a test pass without running what it meant to. */
  warnings(): readonly string[] {
    const unused = this.#options.mappings
      .filter((mapping) => !this.#used.has(mapping))
      .map((mapping) => {
        const why = this.#matched.has(mapping) ? ' without a more specific image' : '';
        return `Image "${keyOf(mapping)}" matched no Pod${why}, so its command never ran.`;
      });
    if (this.#simulated.size === 0) return unused;
    const list = [...this.#simulated].map(([image, container]) => `${image} (${container})`);
    const simulated = `Simulated images include ${list.join(', ')}. Their containers never ran.`;
    return [...unused, simulated, ...this.missedTags()];
  }

  /** Returns its size in bytes. */
  #addPulled(image: LoadedImage): number {
    this.add([image]);
    return readOwners(image).reduce((sum, { size = 0 }) => sum + size, 0);
  }

  #find(name: string, program: string | undefined): Origin | undefined {
    const fitting = this.#mappingsOf(name).filter((each) => isForProgram(each, program));
    for (const each of fitting) this.#matched.add(each);
    const mapping = fitting.sort(bySpecificity).at(-1);
    const image = this.loaded(name);
    if (mapping === undefined || (image !== undefined && mapping.image.includes('*'))) {
      return image && { kind: 'loaded', image };
    }
    this.#used.add(mapping);
    return { kind: 'mapped', mapping };
  }

  #mappingsOf(image: string): readonly Mapping[] {
    return this.#options.mappings.filter((each) => matchesImage(each.image, image));
  }

  /** The loaded images. Reads the image folder first, so a Pod created after a load sees it. */
  #current(): ReadonlyMap<string, LoadedImage> {
    this.add([]);
    return this.#loaded;
  }
}
