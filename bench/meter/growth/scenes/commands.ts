/** The commands whose work depends on the data. Each counts together with its server. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { constant, consuming, freshName, linear, times, type Scene } from '../scene';
import type { Api } from '../subjects/api';
import type { Etcd } from '../subjects/etcd';
import { CONFIG_MAPS } from './api-kinds';
import { addKey } from './store';

function onStore(etcd: Etcd, ...args: string[]): Promise<string> {
  return etcd.keelson(...args, `--endpoints=${etcd.member.url}`);
}

function onApi(api: Api, ...args: string[]): Promise<string> {
  return api.keelson(...args, `--data-dir=${api.directory}`);
}

function freshPath({ member }: Etcd): string {
  return join(dirname(member.dataDir), freshName());
}

/** A job that reads a backup, with a path for its output. */
function onBackup(argsOf: (file: string, output: string) => string[]): Scene<Etcd>['jobs'][string] {
  return consuming(async (etcd) => {
    const file = freshPath(etcd);
    await onStore(etcd, 'snapshot', 'save', file);
    return () => etcd.keelson(...argsOf(file, freshPath(etcd)));
  });
}

/** The commands of the store. */
export const STORE_COMMAND_SCENES: readonly Scene<Etcd>[] = [
  {
    things: 'keys',
    size: 2_900,
    isOptimized: true,
    add: (etcd, index) => addKey(etcd, index),
    jobs: {
      status: constant((etcd) => onStore(etcd, 'status')),
      'kv list': linear((etcd) => onStore(etcd, 'kv', 'list')),
      du: linear((etcd) => onStore(etcd, 'du', '--depth=3')),
      'snapshot save': linear((etcd) => onStore(etcd, 'snapshot', 'save', freshPath(etcd))),
      'snapshot inspect': onBackup((file) => ['snapshot', 'inspect', file]),
      'snapshot convert': onBackup((file, output) => ['snapshot', 'convert', file, output]),
      'snapshot restore': onBackup((file, output) => [
        'snapshot',
        'restore',
        file,
        '--name=default',
        `--data-dir=${output}`,
      ]),
      verify: consuming(async (etcd) => {
        const file = freshPath(etcd);
        const directory = freshPath(etcd);
        await onStore(etcd, 'snapshot', 'save', file);
        await etcd.keelson('snapshot', 'restore', file, '--name=m', `--data-dir=${directory}`);
        return () => etcd.keelson('verify', directory);
      }),
      undelete: consuming(async (etcd) => {
        const revision = await etcd.kv.currentRevision();
        await onStore(etcd, 'kv', 'delete', '--prefix=/bench/');
        return () => onStore(etcd, 'undelete', '--prefix=/bench/', `--revision=${revision}`, '-y');
      }),
    },
  },
];

/** The commands of a test server. */
export const API_COMMAND_SCENES: readonly Scene<Api>[] = [
  {
    things: 'objects',
    size: 230,
    isOptimized: true,
    add: (api, index) => api.create(CONFIG_MAPS, `n${index}`),
    jobs: {
      history: constant((api) => onApi(api, 'history', 'configmap/n0')),
      findings: linear((api) => onApi(api, 'findings')),
      'reset to a snapshot': linear(async (api) => {
        const id = (await onApi(api, 'reset', '--save')).trim();
        await onApi(api, 'reset');
        await onApi(api, 'reset', `--snapshot=${id}`);
      }),
      'run with manifests': linear((api, size) => {
        const file = join(api.directory, 'manifests.yaml');
        const documents = times(
          size,
          (i) => `{apiVersion: v1, kind: Secret, metadata: {name: n${i}}}`,
        );
        writeFileSync(file, documents.join('\n---\n'));
        return api.keelson('run', `--manifests=${file}`, '--', 'true');
      }),
    },
  },
  {
    things: 'changes of an object',
    size: 70,
    isOptimized: true,
    setUp: (api) => api.create(CONFIG_MAPS, 'changed'),
    add: (api, index) => api.patch('merge', `${CONFIG_MAPS}/changed`, { data: { n: `${index}` } }),
    jobs: { history: linear((api) => onApi(api, 'history', 'configmap/changed')) },
  },
];
