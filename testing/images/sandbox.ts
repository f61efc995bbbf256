/** The folder and the processes of one Pod, at either level. */
import { mkdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type {
  ContainerLaunch,
  ContainerProcess,
  PodIdentity,
  PodSandbox,
  VolumeFile,
} from '../../workloads';
import type { NodePath } from '../../workloads/node-options';
import { sendSignal } from '../command/process-tree';
import { discardFolder } from '../command/remove-folder';
import type { Origin } from './catalog';
import { podArguments } from './entry-point';
import type { Container, PodLevel, PodSetting, Started } from './level';
import { NodeVolume } from './node-folder';
import { readTerminationLog, terminationLogMount } from './termination-log';
import { byDepth, imageMount, Volumes, type Mount } from './volumes';

/** A container whose process runs. */
export interface RunningContainer extends ContainerProcess {
  readonly pod: PodIdentity;
  readonly name: string;
  /** The process id of the image's command; undefined if that exited at once. */
  readonly pid: number | undefined;
  /** The ids of the command, its descendants and, at the `isolated` level, bubblewrap. */
  processIds(): readonly number[];
}

/** What a Pod gets from its runtime. */
export interface SandboxOptions extends Omit<PodSetting, 'processIds' | 'hostname'> {
  readonly openLevel: (pod: PodSetting) => PodLevel;
  readonly onClosed: () => void;
}

/** Implements {@link PodSandbox}. */
export class Sandbox implements PodSandbox {
  readonly containers = new Set<RunningContainer>();
  readonly #options: SandboxOptions;
  readonly #hostname: string;
  readonly #level: PodLevel;
  readonly #volumes: Volumes;
  readonly #nodeVolumes = new Map<string, NodeVolume>();
  readonly #starting = new Set<Promise<unknown>>();
  #discarding = Promise.resolve();
  #startCount = 0;
  #closing: Promise<void> | undefined;

  constructor(options: SandboxOptions) {
    const { hostname, name } = options.identity;
    this.#options = options;
    this.#hostname = hostname ?? name;
    this.#volumes = new Volumes(join(options.folder, 'volumes'), (owner, paths) =>
      this.#level.setOwner?.(owner, paths),
    );
    this.#level = options.openLevel({
      ...options,
      hostname: this.#hostname,
      processIds: () => [...this.containers].flatMap((each) => each.processIds()),
    });
  }

  writeVolume(name: string, files?: readonly VolumeFile[]): Promise<void> {
    return new Promise((resolve) => {
      this.#checkOpen();
      this.#volumes.write(name, files);
      resolve();
    });
  }

  shareVolume(name: string, id: string): () => Promise<void> {
    this.#checkOpen();
    const folder = join(this.#options.serverFolder, `volume-${encodeURIComponent(id)}`);
    this.#volumes.share(name, folder);
    return () => discardFolder(folder);
  }

  nodeVolume(name: string, path: NodePath): boolean {
    this.#checkOpen();
    const volume = new NodeVolume(this.#options.serverFolder, path);
    // Without a mount namespace, nothing would be confined or read-only.
    if (this.#level.mountMemory === undefined || !volume.setUp()) return false;
    this.#nodeVolumes.set(name, volume);
    return true;
  }

  async start(launch: ContainerLaunch): Promise<RunningContainer> {
    this.#checkOpen();
    const starting = this.#start(launch);
    this.#starting.add(starting);
    return starting.finally(() => this.#starting.delete(starting));
  }

  async apiAddress(): Promise<string> {
    this.#checkOpen();
    return this.#level.apiAddress();
  }

  async connect(port: number, host?: string): Promise<Duplex> {
    this.#checkOpen();
    return this.#level.connect(port, host);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #start(launch: ContainerLaunch): Promise<RunningContainer> {
    const origin = this.#options.images.originOf(launch.image, launch.command[0]);
    const args = origin.kind === 'mapped' ? podArguments(origin.mapping, launch) : launch.args;
    const env = { HOSTNAME: this.#hostname, ...launch.env };
    checkTexts({ ...launch, args, env });
    const mounts = await this.#mountsOf(launch);
    const folder = join(this.#options.folder, String(++this.#startCount));
    mkdirSync(folder);
    try {
      mounts.push(...terminationLogMount(folder, launch.terminationMessagePath, mounts));
      const started = await this.#level.start({ ...launch, args, env, origin, mounts, folder });
      return this.#track({ name: launch.name, folder, origin }, started);
    } catch (error) {
      await discardFolder(folder);
      throw error;
    }
  }

  async #mountsOf(launch: ContainerLaunch): Promise<Mount[]> {
    const { images } = this.#options;
    const mounts: Mount[] = [];
    for (const mount of launch.mounts) {
      const onNode = this.#nodeVolumes.get(mount.volume);
      if (onNode !== undefined) {
        mounts.push(...onNode.mountsOf(mount));
        continue;
      }
      const image = mount.image === undefined ? undefined : images.loaded(mount.image);
      if (image !== undefined) {
        mounts.push(imageMount(image.root, mount));
        continue;
      }
      if (mount.image !== undefined && images.failsUnknown) {
        throw new Error(`Image ${mount.image} of the volume ${mount.volume} is not loaded.`);
      }
      const folder = this.#volumes.folderOf(mount.volume);
      const seenAt =
        mount.memory && (await this.#level.mountMemory?.(folder, mount.memory.bytesMax));
      mounts.push(this.#volumes.resolve(mount, seenAt));
    }
    return mounts.sort(byDepth);
  }

  #track(
    { name, folder, origin }: Pick<Container, 'name' | 'folder' | 'origin'>,
    started: Started,
  ): RunningContainer {
    const { command, pid, warnings, release } = started;
    let hasExited = false;
    let message = '';
    const container: RunningContainer = {
      pod: this.#options.identity,
      name,
      pid,
      warnings,
      skippedChecks: started.skippedChecks,
      entry: started.entry,
      terminationMessage: () => message,
      processIds: () => command.processIds(),
      signal: (signal) => {
        if (hasExited) return;
        if (pid !== undefined)
          sendSignal(pid, signal === 'SIGTERM' ? stopSignalOf(origin) : signal);
      },
      // A container ends with its first process.
      exited: command.exited.then(async ({ code }) => {
        hasExited = true;
        await command.kill();
        message = readTerminationLog(folder);
        this.#discarding = this.#discarding.then(() => discardFolder(folder));
        release?.();
        this.containers.delete(container);
        return code;
      }),
    };
    this.containers.add(container);
    return container;
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#starting);
    for (const container of this.containers) container.signal('SIGKILL');
    await Promise.all([...this.containers].map((each) => each.exited));
    await this.#level.close();
    await this.#discarding;
    await discardFolder(this.#options.folder);
    this.#options.onClosed();
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new Error('The Pod has been stopped.');
  }
}

/** An image names its signal with or without `SIG`, or by number. */
function stopSignalOf(origin: Origin): NodeJS.Signals {
  const named = origin.kind === 'loaded' ? origin.image.config.stopSignal.toUpperCase() : '';
  const found = Object.entries(constants.signals).find(([name, number]) =>
    [name, name.slice(3), String(number)].includes(named),
  );
  return (found?.[0] ?? 'SIGTERM') as NodeJS.Signals;
}

/** NUL also separates the options of bubblewrap, so a value with one could add options. */
function checkTexts(launch: ContainerLaunch): void {
  const { args, env, workingDir = '', terminationMessagePath: messagePath = '', mounts } = launch;
  for (const [name, value] of Object.entries(env)) {
    if (!/^[^=\0]+$/.test(name) || value.includes('\0')) {
      throw new Error(`The variable ${JSON.stringify(name)} has an invalid name or a NUL byte.`);
    }
  }
  const texts = [
    ...launch.command,
    ...args,
    workingDir,
    messagePath,
    ...mounts.map((each) => each.mountPath),
  ];
  if (texts.some((text) => text.includes('\0'))) {
    throw new Error('An argument or a path of the container has a NUL byte.');
  }
}
