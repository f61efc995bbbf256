/** The ports and the webhook certificate of one job's operator. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CertifiedKey, HostPort } from '../../../base/node';
import { withLocalWebhooks } from '../../manifests/local-webhooks';
import type { Manifest } from '../../manifests/manifest';
import { freePort, webhookServing } from '../../worker/webhook-serving';
import type { Scenario } from '../model/scenario';

/** What differs between jobs. */
export interface JobPorts {
  /** Tells the operator about them. */
  readonly env: Readonly<Record<string, string>>;
  readonly webhooks: HostPort | undefined;
  /** The manifests that have webhooks, pointed at that address. */
  readonly manifests: readonly Manifest[];
}

/** Chooses free ports, and writes the certificate below `directory`. */
export async function preparePorts(
  scenario: Scenario,
  { ca, directory, nowMs }: { ca: CertifiedKey; directory: string; nowMs: number },
): Promise<JobPorts> {
  const own = { KEELSON_PORT: String(await freePort('127.0.0.1')) };
  const serving = await webhookServing(scenario.webhooks, ca, nowMs);
  if (serving === undefined) return { env: own, webhooks: undefined, manifests: [] };
  const { host, port } = serving;
  // controller-runtime looks for this folder in $TMPDIR.
  const folder = join(directory, 'k8s-webhook-server', 'serving-certs');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'tls.crt'), serving.cert);
  writeFileSync(join(folder, 'tls.key'), serving.key, { mode: 0o600 });
  const manifests = scenario.manifests.flatMap(({ object, locate }) => {
    const local = withLocalWebhooks(object, serving);
    return local === object ? [] : [{ object: local, locate }];
  });
  const env = {
    ...own,
    KEELSON_WEBHOOK_PORT: String(port),
    KEELSON_WEBHOOK_CERT_DIR: folder,
    TMPDIR: directory,
  };
  return { env, webhooks: { host, port }, manifests };
}
