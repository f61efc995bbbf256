/** The entry to `--image`: checks the commands, chooses the level, and opens Pod runtimes. */
import { CommandError } from '../../base/failure';
import type { ImageOptions } from '../../runtime/options';
import { matchesImage, type PodRuntime } from '../../workloads';
import { describeCaller, type Caller, type CallerOptions } from './environment';
import { findBubblewrap, IsolatedPod } from './isolated/isolated-pod';
import type { PodLevel, PodSetting } from './level';
import { mappingOf, type Mapping } from './mappings';
import { ProcessRuntime } from './process-runtime';
import { SharedHost } from './shared/shared-pod';

interface Choice {
  readonly level: PodRuntime['level'];
  /** Why the level is not `isolated`, unless the options chose it. */
  readonly reason?: string;
  /** Called once for each server. */
  readonly open: () => (pod: PodSetting) => PodLevel;
}

const OTHER_IMAGES_MAX = 8;

/** The mapped images of a server and its forks. */
export class Images {
  readonly level: PodRuntime['level'];
  /** Why the level is not `isolated`, unless the options chose it. */
  readonly reason: string | undefined;
  readonly #mappings: readonly Mapping[];
  readonly #choice: Choice;
  readonly #used = new Set<Mapping>();
  readonly #otherImages = new Set<string>();

  constructor(mappings: readonly Mapping[], choice: Choice) {
    this.level = choice.level;
    this.reason = choice.reason;
    this.#mappings = mappings;
    this.#choice = choice;
  }

  /** The runtime of one server. Its Pods reach the API at `apiAddress`, a `host:port`. */
  readonly open = (apiAddress: () => string): ProcessRuntime =>
    new ProcessRuntime({
      level: this.level,
      apiAddress,
      mappingOf: (image) => this.#mappingOf(image),
      openLevel: this.#choice.open(),
    });

  /** A sentence for each mapping that no Pod has used. */
  unused(): readonly string[] {
    const others = [...this.#otherImages].join(', ');
    const hint = others === '' ? '' : ` Simulated images include ${others}.`;
    return this.#mappings
      .filter((mapping) => !this.#used.has(mapping))
      .map(({ image }) => `Image "${image}" matched no Pod, so its command never ran.${hint}`);
  }

  /** As with pod rules, the last that matches applies. */
  #mappingOf(image: string): Mapping | undefined {
    const mapping = this.#mappings.findLast((each) => matchesImage(each.image, image));
    if (mapping !== undefined) this.#used.add(mapping);
    else if (this.#otherImages.size < OTHER_IMAGES_MAX) this.#otherImages.add(image);
    return mapping;
  }
}

/** Rejects with a `CommandError` if a command cannot run, or the chosen level does not work. */
export async function loadImages(
  { images = {}, imageLevel }: ImageOptions,
  options: CallerOptions = {},
): Promise<Images> {
  if (process.platform === 'win32') throw new CommandError('Running images needs Linux or macOS.');
  const caller = describeCaller(options);
  const mappings = Object.entries(images).map(([image, words]) => mappingOf(image, words, caller));
  return new Images(mappings, await chooseLevel(imageLevel, caller, mappings));
}

async function chooseLevel(
  wanted: ImageOptions['imageLevel'],
  caller: Caller,
  mappings: readonly Mapping[],
): Promise<Choice> {
  const shared: Choice = { level: 'shared', open: () => new SharedHost(caller).openPod };
  if (wanted === 'shared') return shared;
  try {
    const programs = await findBubblewrap(
      caller,
      mappings.flatMap(({ paths }) => paths),
    );
    return { level: 'isolated', open: () => (pod) => new IsolatedPod(pod, caller, programs) };
  } catch (error) {
    const reason = (error as Error).message;
    if (wanted === undefined) return { ...shared, reason };
    throw new CommandError(`The level "isolated" is not available: ${reason}.`);
  }
}
