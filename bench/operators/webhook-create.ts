/** Creates that pass through one mutating admission webhook on loopback. */
import {
  adding,
  ADMISSION_API,
  webhookSpec,
} from '../../apiserver/test-support/admission-webhooks';
import { WebhookServer } from '../../apiserver/test-support/webhook-server';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { HttpsConnection } from '../clients/https-connection';
import { sampleOf, type OperatorRow } from './row';

const CREATES = 1_000;
const CONFIGURATIONS = `${ADMISSION_API}/mutatingwebhookconfigurations`;
const LABELS = { bench: 'webhook' };
const CONFIG_MAP = JSON.stringify({
  metadata: { generateName: 'admitted-', labels: LABELS },
  data: { value: 'x'.repeat(500) },
});

/** There is no warm-up, because a test suite gives its server none. */
export const webhookCreate: OperatorRow = {
  title: 'create through one webhook',
  async measure(plane) {
    const server = await WebhookServer.start();
    const connection = await HttpsConnection.open(plane.target('root'));
    const create = (): Promise<number> =>
      connection.send('POST', '/api/v1/namespaces/default/configmaps', CONFIG_MAP);
    try {
      const webhook = webhookSpec('bench', {
        clientConfig: server.handle('/mutate', adding('/metadata/labels/mutated', 'true')),
        objectSelector: { matchLabels: LABELS },
      });
      const configuration = { metadata: { name: 'bench' }, webhooks: [webhook] };
      await connection.send('POST', CONFIGURATIONS, JSON.stringify(configuration));
      await waitFor('the webhook is in force', async () => {
        await create();
        if (server.takeRequests().length === 0) throw new Error('The webhook was not called.');
      });
      const sample = await sampleOf(plane, CREATES, create);
      const calls = server.requests.length;
      if (calls !== CREATES) throw new Error(`${CREATES} creates made ${calls} webhook calls.`);
      await connection.send('DELETE', `${CONFIGURATIONS}/bench`);
      return sample;
    } finally {
      connection.close();
      await server.close();
    }
  },
};
