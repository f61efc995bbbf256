/**
 * An in-memory server in this thread, with very many objects. One of each kind is created through
 * the API, and its stored bytes are copied under other names, which takes a fraction of the time.
 */
import { setImmediate } from 'node:timers/promises';
import type { JsonObject } from '../../apiserver/machinery/object';
import { assert } from '../../base/assert';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import {
  startMemoryServer,
  type MemoryServer,
  type MemoryServerOptions,
} from '../../testing/memory/start-memory-server';
import type { ServiceContext } from '../../runtime/service';
import type { Kv, Revision } from '../../store';
import { RemoteClient } from './remote-client';

/** The size at which no turn may be long. */
export const OBJECTS = 50_000;
export const NAMESPACE = 'crowd';
export const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
/** In the object to copy, stands for the copy's number, and for that modulo 5,000 or 10. */
const NUMBER = 'x-number';
const FEW_SHARE = 'x-few';
const MANY_SHARE = 'x-many';
const WRITES_AT_ONCE = 500;

/** The metadata of an object to copy: `object-7` has the labels `few=7` and `many=7`. */
export const COPIED_METADATA = {
  name: `object-${NUMBER}`,
  labels: { app: 'web', few: FEW_SHARE, many: MANY_SHARE },
};

/** A Pod to copy, with ten on each Node. */
export const COPIED_POD = {
  metadata: COPIED_METADATA,
  spec: {
    nodeName: `node-${FEW_SHARE}`,
    containers: [
      {
        name: 'main',
        image: 'app:1',
        ports: [{ containerPort: 80 }],
        env: [{ name: 'A', value: '1' }],
        resources: { requests: { cpu: '100m' } },
      },
    ],
  },
};

/** A server, and a client of its administrator. */
export class LargeCluster {
  readonly context: ServiceContext;
  readonly server: MemoryServer;
  readonly client: RemoteClient;
  readonly kv: Kv;

  /** Resolves with a server whose {@link NAMESPACE} is ready and empty. */
  static async start(options: MemoryServerOptions = {}): Promise<LargeCluster> {
    const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
    const cluster = new LargeCluster(context, await startMemoryServer(options, context));
    await cluster.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
    await cluster.server.api.idle();
    return cluster;
  }

  private constructor(context: ServiceContext, server: MemoryServer) {
    assert(server.pki !== undefined, 'the server generates its certificates');
    this.context = context;
    this.server = server;
    this.kv = server.parts.kv;
    const { ca, admin } = server.pki;
    this.client = new RemoteClient({
      origin: server.url,
      tls: { ca: ca.certificate, cert: admin.certificate, key: admin.key },
    });
  }

  async create(path: string, body: JsonObject): Promise<void> {
    await this.client.send({ method: 'POST', path, body });
  }

  /**
   * Stores copies of an object that has {@link COPIED_METADATA}, and resolves once the watch cache
   * has them. `path` is the collection in {@link NAMESPACE}.
   */
  async fill(path: string, keySegment: string, object: JsonObject, count = OBJECTS): Promise<void> {
    await this.create(path, object);
    const key = `/registry/${keySegment}/${NAMESPACE}/${COPIED_METADATA.name}`;
    const { keyValue } = await this.kv.get(utf8(key));
    assert(keyValue !== undefined, 'the object is stored', { key });
    const value = fromUtf8(keyValue.value);
    const put = (number: number): Promise<unknown> =>
      this.kv.optimisticPut(copyOf(key, number), copyOf(value, number), 0 as Revision);
    for (let first = 0; first < count; first += WRITES_AT_ONCE) {
      const length = Math.min(WRITES_AT_ONCE, count - first);
      await Promise.all(Array.from({ length }, (_, offset) => put(first + offset)));
      await setImmediate();
      await this.client.send({ path: `${path}?limit=1` });
    }
    await this.client.send({
      method: 'DELETE',
      path: `${path}/${COPIED_METADATA.name}?gracePeriodSeconds=0`,
    });
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.server.close();
  }
}

function copyOf(text: string, number: number): Uint8Array {
  return utf8(
    text
      .replaceAll(NUMBER, String(number))
      .replaceAll(FEW_SHARE, String(number % 5000))
      .replaceAll(MANY_SHARE, String(number % 10))
      // The object's own uid is the last field of its metadata.
      .replace(/(?<="uid":")[\da-f]{8}(?=[^"]*"\}(,"|\}$))/, number.toString(16).padStart(8, '0')),
  );
}
