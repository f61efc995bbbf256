// An operator as it would run in a Pod. Every replica serves the webhooks; the leader reconciles.
import { parseArgs } from 'node:util';
import * as k8s from '@kubernetes/client-node';
import { runElection } from './election.mjs';
import { serveWebhooks } from './webhooks.mjs';

const { POD_NAME: identity, POD_NAMESPACE: namespace } = process.env;
const GREETINGS = { group: 'example.com', version: 'v2', plural: 'greetings', namespace };
const RETRY_MS = 500;

const config = new k8s.KubeConfig();
config.loadFromDefault();
const custom = config.makeApiClient(k8s.CustomObjectsApi);

async function reconcile({ metadata: { name }, spec, status }) {
  const text = `${spec.word}, ${spec.recipient}!`;
  if (status?.text === text) return;
  const body = [{ op: 'add', path: '/status', value: { text, writtenBy: identity } }];
  await custom.patchNamespacedCustomObjectStatus({ ...GREETINGS, name, body });
}

function lead() {
  console.log(`${identity} is the leader`);
  const path = `/apis/example.com/v2/namespaces/${namespace}/greetings`;
  const informer = k8s.makeInformer(config, path, () =>
    custom.listNamespacedCustomObject(GREETINGS),
  );
  const restart = (error) => {
    console.error(`Retrying: ${error.code ?? error}`);
    setTimeout(() => informer.start().catch(restart), RETRY_MS);
  };
  const visit = ({ metadata: { name } }) => {
    const greeting = informer.get(name, namespace);
    if (greeting) reconcile(greeting).catch(() => setTimeout(visit, RETRY_MS, greeting));
  };
  informer.on('change', (greeting) => setImmediate(visit, greeting));
  informer.on('error', restart);
  informer.start().catch(restart);
}

const options = { port: { type: 'string' }, certificates: { type: 'string' } };
serveWebhooks(parseArgs({ options }).values);
await runElection(config, { namespace, name: 'greeter', identity }, lead);
