/** The local processes of one server with `images`. None runs until it is released. */
import type { Duplex } from 'node:stream';
import type { ProcessControl, ProcessFilter } from '../../../apiserver/workbench-surface';
import { fromUtf8 } from '../../../base/encoding/bytes';
import type { MemoryServer, MemoryServerOptions } from '../../memory/start-memory-server';
import type { PodSandbox } from '../../../workloads/pod-runtime';
import type { Images } from '../../images/images';

const PODS_BY_CONTROL = new WeakMap<ProcessControl, OperatorPods>();

/** Holds the processes down, and reaches their ports. */
export class OperatorPods {
  readonly processes: ProcessControl;
  /** By the uid of the Pod. */
  readonly #sandboxes: ReadonlyMap<string, PodSandbox>;
  #release: (() => void) | undefined;

  /** Undefined unless the server, or the one it was forked from, has a {@link heldRuntime}. */
  static of({ processes }: MemoryServer): OperatorPods | undefined {
    return processes && PODS_BY_CONTROL.get(processes);
  }

  constructor(processes: ProcessControl, sandboxes: ReadonlyMap<string, PodSandbox>) {
    this.processes = processes;
    this.#sandboxes = sandboxes;
    this.#release = processes.hold();
  }

  release(): void {
    this.#release?.();
    this.#release = undefined;
  }

  /** Sends SIGKILL, and holds them down. */
  async kill(filter?: ProcessFilter): Promise<void> {
    const release = this.processes.hold(filter);
    this.release();
    this.#release = release;
    await this.processes.kill(filter);
  }

  async connect(podUid: string, port: number): Promise<Duplex | undefined> {
    return this.#sandboxes.get(podUid)?.connect(port);
  }
}

/** The option `podRuntime` of a server whose processes only its {@link OperatorPods} starts. */
export function heldRuntime(
  images: Images,
  onOutput: ((text: string) => void) | undefined,
): MemoryServerOptions['podRuntime'] {
  return (apiAddress) => {
    const runtime = images.open(apiAddress);
    const sandboxes = new Map<string, PodSandbox>();
    return {
      level: runtime.level,
      network: runtime.network,
      images: runtime.images,
      skipsReadinessDelay: true,
      onControl: (processes) => {
        PODS_BY_CONTROL.set(processes, new OperatorPods(processes, sandboxes));
      },
      runs: (image) => runtime.runs(image),
      openPod: async (pod) => {
        const sandbox = await runtime.openPod(pod);
        sandboxes.set(pod.uid, sandbox);
        return onOutput === undefined ? sandbox : withOutput(sandbox, onOutput);
      },
      close: () => runtime.close(),
    };
  };
}

function withOutput(sandbox: PodSandbox, show: (text: string) => void): PodSandbox {
  const start = sandbox.start.bind(sandbox);
  sandbox.start = (launch) =>
    start({
      ...launch,
      onOutput: (chunk, ...rest) => {
        launch.onOutput(chunk, ...rest);
        show(fromUtf8(chunk));
      },
    });
  return sandbox;
}
