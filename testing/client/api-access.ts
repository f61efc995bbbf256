/** A test's access to any Kubernetes API by client certificate: a kubeconfig and a `fetch`. */
import { rm } from 'node:fs/promises';
import { Agent } from 'node:https';
import { renderKubeconfig } from '../../setup/data-dir/kubeconfig-text';
import { ObjectClient } from './object-client';
import { fetchThrough, type FetchInit } from './fetch';
import { objectCalls, type ObjectCalls } from './object-calls';
import { TempFolder } from './temp-folder';

/** The server's CA and a client certificate, as PEM, under the names that `node:tls` uses. */
export interface TlsCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** An API server, as one user. */
export interface ApiAccess extends ObjectCalls {
  /** `https://host:port`. */
  readonly url: string;
  /** A kubeconfig, as YAML. */
  readonly kubeconfig: string;
  /** The path of a file with that kubeconfig. It exists until the server is stopped. */
  readonly kubeconfigPath: string;
  readonly tls: TlsCredentials;
  /** Sends a request, by default as JSON. A PATCH is a merge patch, or for arrays a JSON patch. */
  fetch(path: string | URL, init?: FetchInit): Promise<Response>;
}

/** Owns the connections and files of all users of one server. */
export class ApiClients {
  readonly folder = new TempFolder();
  readonly #url: string;
  readonly #checkRunning: (method: string) => void;
  readonly #destination: () => string;
  readonly #agents: Agent[] = [];
  #adminFetch: ApiAccess['fetch'] | undefined;

  /** `checkRunning` throws if the server was stopped. `destination` is where `fetch` connects. */
  constructor(
    url: string,
    checkRunning: (method: string) => void,
    destination = (): string => url,
  ) {
    this.#destination = destination;
    this.#url = url;
    this.#checkRunning = checkRunning;
  }

  /** Writes the user's kubeconfig. Connects on first use. Add the administrator first. */
  add(user: string, tls: TlsCredentials): ApiAccess {
    const url = this.#url;
    const agent = new Agent({ ...tls, keepAlive: true });
    this.#agents.push(agent);
    const kubeconfig = renderKubeconfig({
      authority: tls.ca,
      certificate: tls.cert,
      key: tls.key,
      user,
      contexts: [{ name: 'keelson', server: url }],
    });
    const fetch: ApiAccess['fetch'] = async (path, init = {}) => {
      this.#checkRunning('fetch');
      return fetchThrough(agent, this.#resolve(path), init);
    };
    const objects = new ObjectClient(fetch, (this.#adminFetch ??= fetch));
    return {
      url,
      kubeconfig,
      kubeconfigPath: this.folder.write(`kubeconfig-${this.#agents.length}`, kubeconfig),
      tls,
      fetch,
      ...objectCalls((method) => {
        this.#checkRunning(method);
        return objects;
      }),
    };
  }

  /** Closes all connections, including open watches, and removes the files. */
  async close(): Promise<void> {
    // The stopped server's last responses may still be in the sockets. This takes several turns of
    // the event loop, which reads them, and uses no timer that the test could have faked.
    await Promise.allSettled([rm(this.folder.path, { recursive: true })]);
    for (const agent of this.#agents) agent.destroy();
    this.folder.remove();
  }

  #resolve(path: unknown): URL {
    const isUrl = typeof path === 'string' || path instanceof URL;
    const url = isUrl ? new URL(path, this.#url) : undefined;
    if (url?.origin === this.#url) return new URL(this.#destination() + url.pathname + url.search);
    throw new TypeError(`fetch: expected a path on ${this.#url}, but got ${String(path)}`);
  }
}
