/** The webhook server of one suite on one API server, and the placeholders that stand for it. */
import { stringifyJson } from '../../../apiserver/machinery/json';
import { WebhookServer } from '../../../apiserver/test-support/webhook-server';
import type { Suite } from './cases/case';
import { parseBody } from './normalise';
import { frontProxyPki } from './servers/front-proxy';
import type { Response, Server } from './servers/server';

/** Each API server gets its own, so that calls can be attributed. */
export class SuiteWebhooks {
  readonly #server: WebhookServer;

  private constructor(server: WebhookServer) {
    this.#server = server;
  }

  /** Undefined for a suite without webhooks. */
  static async start(
    { webhooks }: Suite,
    namespace: string,
    { frontProxyCa }: Server,
  ): Promise<SuiteWebhooks | undefined> {
    if (webhooks === undefined) return undefined;
    const server = await WebhookServer.start({
      dnsNames: [`webhook.${namespace}.svc`],
      clientCa: frontProxyCa ?? (await frontProxyPki()).ca,
    });
    for (const [path, handler] of Object.entries(webhooks)) server.handle(path, handler);
    return new SuiteWebhooks(server);
  }

  /** Replaces the placeholders in the JSON text of a step. */
  expand(text: string): string {
    const { port, caBundle, leafBundle } = this.#server;
    return text
      .replaceAll('"$WEBHOOK_PORT"', String(port))
      .replaceAll('$WEBHOOK', `https://127.0.0.1:${port}`)
      .replaceAll('$CA_BUNDLE', caBundle)
      .replaceAll('$LEAF_BUNDLE', leafBundle);
  }

  /** Adds the calls since the last response. */
  observe(response: Response): Response {
    const calls = this.#server
      .takeRequests()
      .map(({ method, url, text }) => ({ method, url, body: parseBody(text) }));
    return { ...response, calls: stringifyJson(calls) };
  }

  /** Hides the port and the CA, which differ between the two API servers. */
  mask(response: Response): Response {
    const { port, caBundle } = this.#server;
    const text = response.text
      .replaceAll(`127.0.0.1:${port}`, '<webhook>')
      .replaceAll(caBundle, '<CA bundle>');
    return { ...response, text };
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}
