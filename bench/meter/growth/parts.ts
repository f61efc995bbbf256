/** The interfaces that users call, each with its scenes. */
import type { Scene, Subject } from './scene';
import { API_DELETION_SCENES } from './scenes/api-deletions';
import { API_EXTENSION_SCENES } from './scenes/api-extensions';
import { API_OBJECT_SCENES } from './scenes/api-objects';
import { API_REQUEST_SCENES } from './scenes/api-requests';
import { API_COMMAND_SCENES, STORE_COMMAND_SCENES } from './scenes/commands';
import { ETCD_SCENES } from './scenes/etcd';
import { LIBRARY_SCENES } from './scenes/library';
import { STORE_SCENES } from './scenes/store';
import { WORKLOAD_SCENES } from './scenes/workloads';
import { startApi } from './subjects/api';
import { startEtcd } from './subjects/etcd';
import { startNative, startOpened } from './subjects/library';
import { runTrial, type Report } from './trial';

/** A scene with the way to start its subject. */
export interface Trial extends Pick<Scene<never>, 'things' | 'size' | 'jobs' | 'isOptimized'> {
  /** Measures these jobs on the build with this `keelson` command. */
  run(command: string, jobs: readonly string[], report: (report: Report) => void): Promise<void>;
}

/** The trials of each interface. */
export const GROWTH_PARTS: Readonly<
  Record<'etcd' | 'native' | 'openStore' | 'kubernetes' | 'commands', readonly Trial[]>
> = {
  etcd: trials(startEtcd, STORE_SCENES, ETCD_SCENES),
  native: trials(startNative, STORE_SCENES, LIBRARY_SCENES),
  openStore: trials(startOpened, STORE_SCENES, LIBRARY_SCENES),
  kubernetes: trials(
    startApi,
    API_OBJECT_SCENES,
    API_EXTENSION_SCENES,
    API_REQUEST_SCENES,
    API_DELETION_SCENES,
    WORKLOAD_SCENES,
  ),
  commands: [...trials(startEtcd, STORE_COMMAND_SCENES), ...trials(startApi, API_COMMAND_SCENES)],
};

function trials<S extends Subject>(
  start: (command: string, flags?: readonly string[]) => Promise<S>,
  ...scenes: readonly (readonly Scene<NoInfer<S>>[])[]
): Trial[] {
  return scenes.flat().map((scene) => ({
    ...scene,
    run: async (command, titles, report) => {
      const jobs = Object.entries(scene.jobs).filter(([title]) => titles.includes(title));
      const subject = await start(command, scene.flags);
      try {
        await runTrial(subject, { ...scene, jobs: Object.fromEntries(jobs) }, report);
      } finally {
        await subject.close();
      }
    },
  }));
}
