// A small operator that runs a Deployment and a Service for each Site. It has one bug.
import { setTimeout } from 'node:timers/promises';
import * as k8s from '@kubernetes/client-node';

const SITES = { group: 'example.com', version: 'v1', plural: 'sites' };
const RETRY_MS = 100;

const config = new k8s.KubeConfig();
config.loadFromDefault();
const apps = config.makeApiClient(k8s.AppsV1Api);
const core = config.makeApiClient(k8s.CoreV1Api);
const custom = config.makeApiClient(k8s.CustomObjectsApi);

async function reconcile({ namespace, name }) {
  const site = await orMissing(custom.getNamespacedCustomObject({ ...SITES, namespace, name }));
  if (site === undefined) return;

  const deployment = await orMissing(apps.readNamespacedDeployment({ namespace, name }));
  if (deployment === undefined) {
    await apps.createNamespacedDeployment({ namespace, body: deploymentFor(site) });
    // The bug: if anything goes wrong between these two writes, no later reconcile gets here.
    // The fix is to look for the Service itself.
    await core.createNamespacedService({ namespace, body: serviceFor(site) });
  } else if (deployment.spec.template.spec.containers[0].image !== site.spec.image) {
    deployment.spec.template.spec.containers[0].image = site.spec.image;
    await apps.replaceNamespacedDeployment({ namespace, name, body: deployment });
  }

  const url = `http://${name}.${namespace}.svc`;
  if (site.status?.url === url) return;
  const body = { ...site, status: { url } };
  await custom.replaceNamespacedCustomObjectStatus({ ...SITES, namespace, name, body });
}

function metadataFor({ apiVersion, kind, metadata: { name, uid } }) {
  return { name, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] };
}

function deploymentFor(site) {
  const labels = { site: site.metadata.name };
  const containers = [{ name: 'web', image: site.spec.image }];
  const template = { metadata: { labels }, spec: { containers } };
  return { metadata: metadataFor(site), spec: { selector: { matchLabels: labels }, template } };
}

function serviceFor(site) {
  const selector = { site: site.metadata.name };
  return { metadata: metadataFor(site), spec: { selector, ports: [{ port: 80 }] } };
}

function orMissing(request) {
  return request.catch((error) => (error.code === 404 ? undefined : Promise.reject(error)));
}

async function reconcileWithRetries(metadata) {
  for (;;) {
    try {
      return await reconcile(metadata);
    } catch (error) {
      console.error(`Retrying ${metadata.name}: ${error.code}`);
      await setTimeout(RETRY_MS);
    }
  }
}

let queue = Promise.resolve();
const list = () => custom.listClusterCustomObject(SITES);
const informer = k8s.makeInformer(config, '/apis/example.com/v1/sites', list);
informer.on('change', ({ metadata }) => {
  queue = queue.then(() => reconcileWithRetries(metadata));
});
informer.on('error', () => setTimeout(RETRY_MS).then(() => informer.start()));
await informer.start();
