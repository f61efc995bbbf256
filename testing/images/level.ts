/** What the two levels, `isolated` and `shared`, do differently for a Pod. */
import type { Duplex } from 'node:stream';
import type { ContainerEntry, ContainerLaunch, PodIdentity } from '../../workloads';
import type { RunningCommand } from '../command/start-command';
import type { Catalog, Origin } from './catalog';
import type { Mount } from './volumes';

/** What a level knows of a Pod. */
export interface PodSetting {
  readonly identity: PodIdentity;
  readonly hostname: string;
  /** The Pod's own folder. */
  readonly folder: string;
  /** The folder of all Pods of the server. */
  readonly serverFolder: string;
  readonly images: Catalog;
  /** `host:port`. */
  readonly apiAddress: () => string;
  /** The processes of all its containers. */
  readonly processIds: () => readonly number[];
}

/** A container whose volumes are ready. */
export interface Container extends Omit<ContainerLaunch, 'mounts'> {
  /** For a mapping, `args` are the words that follow its own. */
  readonly origin: Origin;
  /** Outer mounts come first. */
  readonly mounts: readonly Mount[];
  /** An empty folder of its own. */
  readonly folder: string;
}

/** A container that a level has started. */
export interface Started {
  readonly command: Pick<RunningCommand, 'exited' | 'processIds' | 'kill'>;
  /** The process id of the image's command; undefined if that has already exited. */
  readonly pid: number | undefined;
  readonly entry?: ContainerEntry;
  readonly warnings: readonly string[];
  readonly skippedChecks?: readonly string[];
  /** Called once its processes have ended. */
  readonly release?: () => void;
}

/** Runs the containers of one Pod. */
export interface PodLevel {
  start(container: Container): Promise<Started>;
  /** Puts a volume's folder in memory. Resolves with the path at which this process sees it. */
  mountMemory?(folder: string, bytesMax: number | undefined): Promise<string>;
  /** Gives files to `UID:GID`, if the Pod has real users. */
  setOwner?(owner: string, paths: readonly string[]): void;
  apiAddress(): Promise<string>;
  connect(port: number, host?: string): Promise<Duplex>;
  /** Called once its containers have ended. */
  close(): Promise<void>;
}
