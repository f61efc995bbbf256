/**
 * Runs the samples of one page in order: `main.js MODULE...`, in a copy of `project/`.
 * A sample is a fragment. The names that it uses without declaring them are globals here, with
 * stand-ins for the reader's own code.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import https from 'node:https';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as raft from '../../../runtime/raft-entry';
import * as client from '../../../runtime/store-entry';
import * as kit from '../../../testing';
import { ProcessCluster } from '../../launch/process-cluster';
import { kitStandIns } from './kit-stand-ins';

type Step = () => unknown;

/** What a test runner's hooks have registered, in the order in which they run. */
const hooks: Record<string, Step[]> = { beforeAll: [], beforeEach: [], afterAll: [] };

/** The members that the first sample of a Raft group expects beside its own, `a`. */
async function raftStandIns(code: string, cleanups: Step[]): Promise<object> {
  const addresses = [...code.matchAll(/\b([abc]): '(127[\d.:]+)'/g)];
  const members = Object.fromEntries(addresses.map(([, id = '', address = '']) => [id, address]));
  const stateMachine = { apply: () => 5, snapshot: () => 5, restore: () => undefined };
  const start = (id: string): ReturnType<typeof raft.startRaftNode> =>
    raft.startRaftNode({ id, members, directory: `data/${id}`, bootstrap: true, ...stateMachine });
  const [node, other] = await Promise.all([start('b'), start('c')]);
  cleanups.push(() => Promise.all([node.stop(), other.stop()]));
  return { ...stateMachine, members, node };
}

/** A store in `.keelson`. It has an API server only if the page uses the kit's `cluster`. */
async function storeStandIns(code: string, cleanups: Step[]): Promise<object> {
  if (!/\bcluster\./.test(code)) {
    const dataDir = '.keelson';
    const flags = ['--replicas=1', '--apiservers=0'];
    const replica = await ProcessCluster.start(flags, { dataDir, node: [process.execPath] });
    cleanups.push(() => replica.destroy());
    return { store: client.connectStore({ dataDir }) };
  }
  const cluster = await kit.startCluster({ replicas: 1, dataDir: '.keelson', controllers: false });
  cleanups.push(() => cluster.stop());
  return { cluster, store: client.connectStore({ dataDir: cluster.dataDir }) };
}

async function runSamples(files: readonly string[], cleanups: Step[]): Promise<void> {
  const provide = (names: object): object => Object.assign(globalThis, names);
  const modules = files.map((file) => readFileSync(file, 'utf8'));
  const page = modules.join('\n');
  provide({ assert, https, ...raft, ...client, ...kit, runMyOperator: () => undefined });
  process.env['BOOTSTRAP'] = '1';
  provide({ handler: () => undefined });
  for (const [name, steps] of Object.entries(hooks)) provide({ [name]: steps.push.bind(steps) });
  const lacksStore = modules.some((code) => /\bstore\./.test(code) && !/\bstore = /.test(code));
  if (lacksStore || page.includes('connectStore(')) provide(await storeStandIns(page, cleanups));
  if (page.includes('startRaftNode(')) provide(await raftStandIns(page, cleanups));

  for (const file of files) {
    const code = readFileSync(file, 'utf8');
    const needsKit = /\bk\./.test(code) && !code.includes('startKeelson(');
    await using k = needsKit
      ? await kit.startKeelson({ manifests: ['config/crd'], workloads: true })
      : undefined;
    if (k !== undefined) provide(await kitStandIns(k));
    await import(pathToFileURL(resolve(file)).href);
    for (const step of Object.values(hooks).flatMap((steps) => steps.splice(0))) await step();
  }
}

async function main(): Promise<void> {
  const cleanups: Step[] = [];
  try {
    await runSamples(process.argv.slice(2), cleanups);
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

// Samples leave their servers running.
main().then(
  () => process.exit(0),
  (error: unknown) => {
    console.error(error);
    process.exit(1);
  },
);
