/** A list of objects that are stored in v1 and requested in v2, through a conversion webhook. */
import { objectAt, objectsAt } from '../../apiserver/machinery/fields';
import { convertedWidgetCrd, convertWidgets } from '../../apiserver/test-support/converted-widgets';
import { WebhookServer } from '../../apiserver/test-support/webhook-server';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { HttpsConnection } from '../clients/https-connection';
import type { ControlPlane } from '../harness/control-plane';
import { sampleOf, type OperatorRow, type Sample } from './row';

const OBJECTS = 1_000;
const REPEATS = 20;
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const GROUP = 'conversion.example.com';

type Samples = Readonly<Record<'cold' | 'repeated', Sample>>;

/** Both rows use the same objects. */
const measured = new WeakMap<ControlPlane, Samples>();

function row(name: keyof Samples): OperatorRow {
  return {
    title: `list of 1,000 converted objects, ${name}`,
    async measure(plane) {
      const samples = measured.get(plane) ?? (await measureLists(plane));
      measured.set(plane, samples);
      return samples[name];
    },
  };
}

/**
 * From the CRD update that adds v2 to the end of the first successful list. Both servers convert
 * everything in that time: kube-apiserver to refill its watch cache, keelson for the request.
 */
export const coldConvertedList: OperatorRow = row('cold');

/** Later lists, which both servers serve without the webhook. */
export const repeatedConvertedList: OperatorRow = row('repeated');

async function measureLists(plane: ControlPlane): Promise<Samples> {
  const webhook = await WebhookServer.start();
  const connection = await HttpsConnection.open(plane.target('root'));
  try {
    const clientConfig = webhook.handle('/convert', ({ json }) => convertWidgets(json));
    const crd = convertedWidgetCrd({ group: GROUP, clientConfig });
    const spec = objectAt(crd, 'spec');
    const versions = objectsAt(spec, 'versions').slice(0, 1);
    await connection.send('POST', CRDS, JSON.stringify({ ...crd, spec: { ...spec, versions } }));
    await createWidgets(connection);
    // On an older etcd, kube-apiserver would bypass its cache for a consistent list.
    const list = (): Promise<number> =>
      connection.send('GET', `${widgets('v2')}?resourceVersion=0`);
    const cold = await sampleOf(plane, 1, async () => {
      await connection.send('PATCH', `${CRDS}/widgets.${GROUP}`, JSON.stringify({ spec }));
      await waitFor('widgets are listed in v2', list);
    });
    const sent = webhook
      .takeRequests()
      .flatMap(({ json }) => objectsAt(json, 'request', 'objects'));
    if (sent.length < OBJECTS) throw new Error(`Only ${sent.length} objects were converted.`);
    const repeated = await sampleOf(plane, REPEATS, list);
    if (webhook.requests.length > 0) throw new Error('A repeated list called the webhook.');
    return { cold, repeated };
  } finally {
    connection.close();
    await webhook.close();
  }
}

async function createWidgets(connection: HttpsConnection): Promise<void> {
  await waitFor('widgets are served', () => connection.send('GET', widgets('v1')));
  for (let size = 0; size < OBJECTS; size++) {
    const metadata = { name: `widget-${size}` };
    const spec = { size, color: 'x'.repeat(500) };
    const widget = { apiVersion: `${GROUP}/v1`, kind: 'Widget', metadata, spec };
    await connection.send('POST', widgets('v1'), JSON.stringify(widget));
  }
}

function widgets(version: string): string {
  return `/apis/${GROUP}/${version}/namespaces/default/widgets`;
}
