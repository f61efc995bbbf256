/** Puts an embedded API server on a TLS port, with generated certificates. */
import { ApiHttpServer, type ApiServer, type ApiServerOptions } from '../../../apiserver';
import { checkFields, PORT, STRING } from '../../../base/arguments/check-fields';
import { ConnectionLimit, formatAddress, listenError, acceptWebSocket } from '../../../base/node';
import { renderKubeconfig } from '../../../setup/data-dir/kubeconfig-text';
import { createMemoryPki } from '../../../setup/pki/memory-credentials';

/** Where to listen. */
export interface EndpointOptions {
  /** Default `127.0.0.1`. The certificate is valid for this host and for loopback. */
  readonly host?: string | undefined;
  /** Default: any free one. */
  readonly port?: number | undefined;
}

/** A port on which the API is served. */
export interface Endpoint {
  readonly url: string;
  /** The PEM certificate of the CA that was generated for this port. */
  readonly ca: string;
  /** The text of a kubeconfig, with a client certificate in `system:masters`. */
  readonly kubeconfig: string;
}

/** The caller closes `http`, after the API server. */
export async function listen(
  api: ApiServer,
  { clock, logger }: Pick<ApiServerOptions, 'clock' | 'logger'>,
  options: EndpointOptions,
): Promise<{ readonly endpoint: Endpoint; readonly http: ApiHttpServer }> {
  checkFields('listen', options, { host: STRING, port: PORT });
  const { host = '127.0.0.1', port = 0 } = options;
  const pki = await createMemoryPki([host], clock.wallMs());
  const ca = pki.ca.certificate;
  const { handle, limits } = api;
  const connections = new ConnectionLimit({ clock, logger });
  const http = new ApiHttpServer({
    handle,
    limits,
    acceptWebSocket,
    clock,
    logger,
    connections,
    ...pki.serving,
    clientCa: ca,
  });
  const bound = await http.listen({ host, port }).catch((error: unknown) => {
    throw listenError(formatAddress({ host, port }), error);
  });
  const url = `https://${formatAddress({ host, port: bound })}`;
  const contexts = [{ name: 'keelson', server: url }];
  const kubeconfig = renderKubeconfig({ ...pki.admin, authority: ca, user: 'admin', contexts });
  return { endpoint: { url, ca, kubeconfig }, http };
}
