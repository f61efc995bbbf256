/** Checks the commands, loads the archives, chooses the level, and opens Pod runtimes. */
import { resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { RealClock } from '../../base/node';
import type { ImageOptions } from '../../setup/settings/options';
import type { PodRuntime } from '../../workloads';
import { cacheArchive } from './archive/image-cache';
import { ImageDir } from './archive/image-dir';
import { Catalog } from './catalog';
import { describeCaller, type Caller, type CallerOptions } from './environment';
import { findBubblewrap, IsolatedPod } from './isolated/isolated-pod';
import { mappingOf, type Mapping } from './mappings';
import { ServerNetwork } from './network/server-network';
import { ProcessRuntime, type RuntimeOptions } from './process-runtime';
import { Puller } from './pull/puller';
import { choosePullTool } from './pull/tools';
import { SharedHost } from './shared/shared-pod';

interface Choice {
  readonly level: PodRuntime['level'];
  /** Why the level is not `isolated`, unless the options chose it. */
  readonly reason?: string;
  /** Called once for each server. */
  readonly open: (apiAddress: () => string) => Pick<RuntimeOptions, 'openLevel' | 'network'>;
}

const SHARED_REMEDY =
  'To run Pods with your own files and network, pass --image-level shared, or set imageLevel.';

/** The mapped and loaded images of a server and its forks. */
export class Images {
  readonly level: PodRuntime['level'];
  /** Why the level is not `isolated`, unless the options chose it. */
  readonly reason: string | undefined;
  readonly #catalog: Catalog;
  readonly #choice: Choice;
  readonly #caller: CallerOptions;

  constructor(catalog: Catalog, choice: Choice, caller: CallerOptions) {
    this.level = choice.level;
    this.reason = choice.reason;
    this.#catalog = catalog;
    this.#caller = caller;
    this.#choice = choice;
  }

  /** The runtime of one server. Its Pods reach the API at `apiAddress`, a `host:port`. */
  readonly open = (apiAddress: () => string): ProcessRuntime =>
    new ProcessRuntime({
      level: this.level,
      apiAddress,
      images: this.#catalog,
      ...this.#choice.open(apiAddress),
    });

  /** Loads `[NAME=]FILE`, and resolves with the names of its images. */
  async load(source: string): Promise<readonly string[]> {
    checkLoadable(this);
    const images = await cacheArchive(source, this.#caller);
    this.#catalog.add(images);
    return images.map(({ name }) => name);
  }

  loadedNames(): readonly string[] {
    return this.#catalog.loadedNames();
  }

  /** See {@link Catalog.loadedAliases}. */
  loadedAliases(): readonly string[] {
    return this.#catalog.loadedAliases();
  }

  /** Sentences about the mappings that no Pod has used, and the images that were only simulated. */
  unused(): readonly string[] {
    return this.#catalog.warnings();
  }

  /** Whether an image was simulated while no loaded tag of it ever ran. */
  hasMissedTag(): boolean {
    return this.#catalog.missedTags().length > 0;
  }
}

/** Rejects with a `CommandError` for a bad command or archive, or a level that does not work. */
export async function loadImages(
  { images = {}, imageLevel, imageArchives, imageDir, unknownImages, pull }: ImageOptions,
  options: CallerOptions = {},
): Promise<Images> {
  if (process.platform === 'win32') throw new CommandError('Running images needs Linux or macOS.');
  const caller = describeCaller(options);
  const mappings = Object.entries(images).map(([image, words]) => mappingOf(image, words, caller));
  const choice = await chooseLevel(imageLevel, caller, mappings);
  if (imageDir !== undefined) checkLoadable(choice);
  if (pull === true && unknownImages === 'simulate') {
    throw new CommandError('Unknown images cannot be both pulled and simulated.');
  }
  if (pull === true) checkLoadable(choice, 'Pulling');
  const tool = pull === true ? choosePullTool(options.env ?? process.env, caller) : undefined;
  const puller = tool && new Puller(tool, options, new RealClock());
  const expectsArchives = (imageArchives ?? imageDir) !== undefined;
  const catalog = new Catalog({
    mappings,
    dir: imageDir === undefined ? undefined : new ImageDir(resolve(caller.cwd, imageDir)),
    failsUnknown: unknownImages === 'fail' || pull === true,
    failsForgotten: expectsArchives && unknownImages !== 'simulate',
    pull: puller?.pull.bind(puller),
    expectsArchives,
  });
  const loaded = new Images(catalog, choice, options);
  for (const source of imageArchives ?? []) await loaded.load(source);
  return loaded;
}

function checkLoadable({ level, reason }: Images | Choice, activity = 'Loading'): void {
  if (level === 'isolated') return;
  const why = reason === undefined ? '' : `, but ${reason}`;
  throw new CommandError(`${activity} images needs the level "isolated"${why}.`);
}

async function chooseLevel(
  wanted: ImageOptions['imageLevel'],
  caller: Caller,
  mappings: readonly Mapping[],
): Promise<Choice> {
  const shared: Choice = {
    level: 'shared',
    open: () => ({ openLevel: new SharedHost(caller).openPod }),
  };
  if (wanted === 'shared') return shared;
  try {
    const programs = await findBubblewrap(
      caller,
      mappings.flatMap(({ paths }) => paths),
    );
    const open: Choice['open'] = (apiAddress) => {
      const network = new ServerNetwork(
        {
          ...caller,
          userNamespace: programs.users?.enter,
          containerNamespace: programs.users?.enterContainers,
        },
        apiAddress,
      );
      return { network, openLevel: (pod) => new IsolatedPod(pod, caller, programs, network) };
    };
    return { level: 'isolated', open };
  } catch (error) {
    const reason = (error as Error).message;
    const problem = `The level "isolated" is not available: ${reason}.`;
    if (wanted !== undefined) throw new CommandError(problem);
    // Without a mapping nothing runs, and other systems have no other level.
    if (mappings.length === 0 || process.platform !== 'linux') return { ...shared, reason };
    throw new CommandError(`${problem} ${SHARED_REMEDY}`);
  }
}
