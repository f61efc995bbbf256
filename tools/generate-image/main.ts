/** Bootstraps an API server of each version, and records what it stored as an image. */
import { createApiServer } from '../../apiserver/api-server';
import { allowAllAuthorizer, ServiceAccountTokens } from '../../apiserver/auth';
import type { ControllerName } from '../../apiserver/controllers';
import { KUBERNETES_VERSIONS, type KubernetesVersion } from '../../apiserver/features';
import { fromUtf8 } from '../../base/encoding/bytes';
import { createSigningKey, NodeHttpsClient, readApiFile, RealClock } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { imageFile, type BootstrapImage } from '../../testing/memory/bootstrap-image';
import { MemoryStore } from '../../runtime/library/api/memory-store';
import { SoleLeader } from '../../testing/memory/sole-leader';
import { writeCompressed } from '../generate-api/compressed-file';

const TIME = '2001-01-01T00:00:00Z';

/** A fixed date and seed make the build reproducible. */
const context = {
  clock: Object.assign(new RealClock(), { wallMs: () => Date.parse(TIME) }),
  random: new SeededRandom('bootstrap-image'),
  logger: nullLogger,
};

async function record(
  store: MemoryStore,
  kubernetesVersion: KubernetesVersion,
  controllers: readonly ControllerName[],
): Promise<BootstrapImage['values']> {
  const keys = { issuer: 'https://unused', signingKey: createSigningKey(), acceptedKeys: [] };
  const api = createApiServer({
    ...context,
    kv: store.kv,
    kubernetesVersion,
    readApiFile,
    https: new NodeHttpsClient(),
    authenticators: () => [],
    authorizer: () => allowAllAuthorizer,
    admissionPlugins: () => [],
    serviceAccountTokens: new ServiceAccountTokens(keys),
    bootstrap: ['defaults'],
    controllers,
    leadership: new SoleLeader(),
  });
  await api.start();
  await api.idle();
  const { state } = await store.read();
  return Object.fromEntries([...state].map(([key, { value }]) => [key, fromUtf8(value)]));
}

async function writeImage(version: KubernetesVersion): Promise<void> {
  const store = await MemoryStore.open(context);
  const values = await record(store, version, ['flow-control']);
  const after = await record(store, version, ['cluster-role-aggregation']);
  const changed = Object.entries(after).filter(([key, value]) => value !== values[key]);
  const image: BootstrapImage = { time: TIME, values, aggregated: Object.fromEntries(changed) };
  writeCompressed(builtPath(`api/${imageFile(version)}`), JSON.stringify(image));
}

async function main(): Promise<void> {
  for (const version of KUBERNETES_VERSIONS) await writeImage(version);
  // A graceful shutdown would only make the build slower.
  process.exit();
}

// A rejection ends the process, and so fails the build.
void main();
