/** The server with the scenario's manifests, on which nothing runs. Each testbed forks it. */
import { dirname } from 'node:path';
import { CommandError } from '../../../base/failure';
import type { CertifiedKey } from '../../../base/node';
import {
  createMemoryPki,
  issueUserCertificate,
  type MemoryPki,
} from '../../../setup/pki/memory-credentials';
import { withLocalWebhooks } from '../../manifests/local-webhooks';
import { startMemoryServer, type MemoryServer } from '../../memory/start-memory-server';
import type { ServiceContext } from '../../../runtime/service';
import { loadImages, type Images } from '../../images/images';
import { webhookServing } from '../../worker/webhook-serving';
import { givenImages, operatorObjects } from '../model/operator-objects';
import type { Scenario } from '../model/scenario';
import { heldRuntime } from './operator-pods';

/** A server, and what its forks share. */
export interface Origin {
  /** With its `loadedImages`. */
  readonly scenario: Scenario;
  readonly server: MemoryServer;
  readonly pki: MemoryPki;
  /** Undefined if the operator is a command. */
  readonly images: Images | undefined;
  /** The users whose requests are the operator's. */
  readonly operatorUsers: readonly string[];
  /** The certificate of an operator that is a command. */
  readonly operator: CertifiedKey;
}

/** How the operator was given. */
export interface OriginOptions {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly onOutput: ((text: string) => void) | undefined;
}

/** Installs the manifests. Rejects with a `CommandError` unless there is exactly one operator. */
export async function startOrigin(
  read: Scenario,
  { command, env, onOutput }: OriginOptions,
  context: ServiceContext,
): Promise<Origin> {
  const { controllers, workloads, features, file } = read;
  checkOperator(read, command);
  const others = [...(read.imageArchives ?? [])];
  // The operator is what is mapped, or else what the first archive holds.
  const imageArchives = others.splice(0, Object.keys(read.images).length > 0 ? 0 : 1);
  const caller = { env, cwd: dirname(file) };
  const images =
    command.length > 0 ? undefined : await loadImages({ ...read, imageArchives }, caller);
  const names = [...Object.keys(read.images), ...(images?.loadedNames() ?? [])].join(', ');
  const loadedImages = images?.loadedAliases() ?? [];
  for (const archive of others) await images?.load(archive);
  const operandImages = images?.loadedAliases().filter((each) => !loadedImages.includes(each));
  const scenario = { ...read, loadedImages, operandImages: operandImages ?? [] };
  const { accounts } = operatorObjects(scenario);
  if (images !== undefined && accounts.length === 0) {
    throw new CommandError(
      `No workload in the "manifests" of ${file} has one of the images ${names}.`,
    );
  }
  const nowMs = context.clock.wallMs();
  const pki = await createMemoryPki([], nowMs);
  const user = userOf(scenario.serviceAccount);
  const operator = await issueUserCertificate(pki.ca, user, nowMs);
  // Each fork then has only the port to change.
  const webhooks = await webhookServing(scenario.webhooks, pki.ca, nowMs);
  const manifests = scenario.manifests.map(({ object, locate }) => ({
    object: webhooks === undefined ? object : withLocalWebhooks(object, webhooks),
    locate,
  }));
  const podRuntime = images && heldRuntime(images, onOutput);
  const certManager = images !== undefined && needsCertManager(scenario);
  const server = await startMemoryServer(
    { pki, manifests, controllers, workloads, podRuntime, certManager, ...features },
    context,
  );
  const operatorUsers =
    images === undefined ? [user.name] : accounts.map((each) => userOf(each).name);
  return { scenario, server, pki, images, operator, operatorUsers };
}

function checkOperator(scenario: Scenario, command: readonly string[]): void {
  const { file, webhooks, serviceAccount } = scenario;
  if (givenImages(scenario).length === 0) {
    if (command.length > 0) return;
    throw new CommandError(`There is no operator: give its command, or add "images" to ${file}.`);
  }
  const [surplus] = [
    ...(command.length > 0 ? ['a command'] : []),
    ...(webhooks === undefined ? [] : ['"webhooks"']),
    ...(serviceAccount === undefined ? [] : ['"serviceAccount"']),
  ];
  if (surplus !== undefined) {
    throw new CommandError(
      `With images in ${file}, the operator runs as its manifests say. Leave out ${surplus}.`,
    );
  }
}

function userOf(account: Scenario['serviceAccount']): { name: string; groups: readonly string[] } {
  if (account === undefined) return { name: 'operator', groups: ['system:masters'] };
  const { namespace, name } = account;
  return {
    name: `system:serviceaccount:${namespace}:${name}`,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`],
  };
}

/** Whether the manifests use cert-manager without installing it. */
function needsCertManager({ manifests }: Scenario): boolean {
  return (
    manifests.some(({ object }) => object.apiVersion?.startsWith('cert-manager.io/')) &&
    !manifests.some(({ object }) => object.metadata.name === 'certificates.cert-manager.io')
  );
}
