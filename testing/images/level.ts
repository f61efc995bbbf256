/** What the two levels, `isolated` and `shared`, do differently for a Pod. */
import type { Duplex } from 'node:stream';
import type { ContainerLaunch, PodIdentity } from '../../workloads';
import type { RunningCommand } from '../command/start-command';
import type { Mapping } from './mappings';
import type { Mount } from './volumes';

/** What a level knows of a Pod. */
export interface PodSetting {
  readonly identity: PodIdentity;
  readonly hostname: string;
  /** The folder of all Pods of the server. */
  readonly serverFolder: string;
  /** `host:port`. */
  readonly apiAddress: () => string;
  /** The processes of all its containers. */
  readonly processIds: () => readonly number[];
}

/** A container whose volumes are ready. */
export interface Container extends Omit<ContainerLaunch, 'mounts' | 'command'> {
  readonly mapping: Mapping;
  /** Outer mounts come first. */
  readonly mounts: readonly Mount[];
  /** An empty folder of its own. */
  readonly folder: string;
}

/** A container that a level has started. */
export interface Started {
  readonly command: RunningCommand;
  /** Of the image's command; undefined if that has already exited. */
  readonly pid: number | undefined;
  readonly warnings: readonly string[];
  /** Called once its processes have ended. */
  readonly release?: () => void;
}

/** Runs the containers of one Pod. */
export interface PodLevel {
  start(container: Container): Promise<Started>;
  apiAddress(): Promise<string>;
  connect(port: number): Promise<Duplex>;
  /** Called once its containers have ended. */
  close(): Promise<void>;
}
