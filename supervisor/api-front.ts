/** How clients reach the API of `keelson up`: its servers, their front port and the kubeconfig. */
import { resolve } from 'node:path';
import { ConnectionLimit } from '../base/node';
import type { Clock } from '../base/ports/clock';
import type { DataPaths } from '../setup/data-dir/data-directory';
import type { Supervisor } from './children/supervisor';
import { writeAdminKubeconfig, type ClusterAccess } from './admin-kubeconfig';
import type { KeptPorts } from './kept-ports';
import { openFrontPort, type FrontPort } from './front-port';
import { apiServerNames, reachable, type ClusterOptions } from '../setup/settings/cluster-options';

interface ApiFrontParts {
  readonly options: ClusterOptions;
  readonly paths: DataPaths;
  readonly ports: KeptPorts;
  readonly supervisor: Supervisor;
  readonly clock: Clock;
  readonly log: (line: string) => void;
}

/** With several API servers, one port balances across them. */
export class ApiFront {
  readonly kubeconfig: string;
  readonly #parts: ApiFrontParts;
  #port: FrontPort | undefined;

  constructor(parts: ApiFrontParts) {
    const { options, paths } = parts;
    this.#parts = parts;
    this.kubeconfig =
      options.kubeconfig === undefined ? paths.kubeconfig : resolve(options.kubeconfig);
  }

  /** The address of the front port, once that is open. */
  get address(): string | undefined {
    return this.#port?.address;
  }

  async open(): Promise<void> {
    const { options, ports, supervisor, clock, log } = this.#parts;
    if (options.apiservers < 2) return;
    const logger = { warn: (message: string) => log(`front port: ${message}`) };
    this.#port = await openFrontPort({
      connections: new ConnectionLimit({ clock, logger }),
      listen: ports.front,
      clock,
      log: logger.warn,
      backends: () =>
        this.servers()
          .filter(({ name }) => supervisor.isReady(name))
          .flatMap(({ address }) => reachable(address) ?? []),
    });
  }

  close(): void {
    this.#port?.close();
  }

  /** All API servers, dead ones too: the kubeconfig names them while they are restarted. */
  servers(): readonly { readonly name: string; readonly address: string }[] {
    const { options, ports, supervisor } = this.#parts;
    return apiServerNames(options).map((name) => ({
      name,
      address: supervisor.addressesOf(name)[0] ?? ports.apiServer(name),
    }));
  }

  /** Returns a function that renews the file. */
  writeAdminKubeconfig(): () => void {
    const { options, paths, log } = this.#parts;
    if (options.apiservers === 0) return () => undefined;
    const access = (): ClusterAccess => ({
      pkiDirectory: paths.pki,
      frontAddress: this.address,
      apiServers: this.servers(),
    });
    return writeAdminKubeconfig(this.kubeconfig, access, log);
  }
}
