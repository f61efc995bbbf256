/** `dist/api` holds patches and compressed files, from which each version must come back whole. */
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { KUBERNETES_VERSIONS } from '../../apiserver/features';
import { objectAt } from '../../apiserver/machinery/fields';
import { applyMergePatch } from '../../apiserver/machinery/merge-patch';
import type { JsonObject } from '../../apiserver/machinery/object';
import { openapiFilesOf } from '../../apiserver/schema';
import { builtTypesOf } from '../../apiserver/schema/test-support/built-types';
import { readApiFile } from '../../base/node/api-files';
import { readClientNode } from './client-node';
import { CLIENT_NODE, filesOf } from './main';

const clientNode = readClientNode(CLIENT_NODE);

for (const version of KUBERNETES_VERSIONS) {
  t.test(`the unpacked files of ${version} are the generated ones`, (t) => {
    const { tables, documents } = filesOf(version, clientNode);
    const readDocument = openapiFilesOf(builtTypesOf(version), readApiFile);
    const unpack = (name: string): unknown => {
      if (name in documents) return JSON.parse(readDocument(name));
      const { others, ...table } = JSON.parse(readApiFile(name)) as JsonObject;
      return applyMergePatch(table, objectAt(others)[version] ?? {});
    };
    for (const [name, generated] of Object.entries({ ...tables, ...documents })) {
      t.ok(isDeepStrictEqual(unpack(name), JSON.parse(JSON.stringify(generated))), name);
    }
    t.end();
  });
}
