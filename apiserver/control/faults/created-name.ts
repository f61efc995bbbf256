/** Finds the name of a create, which is in its body and not in its URL. */
import type { OpenContext } from '../../http';
import { textAt } from '../../machinery/fields';
import { parseJson } from '../../machinery/json';
import { defaultsBudget } from '../../machinery/size-budget';
import { parseYaml } from '../../machinery/yaml';
import { isProtobuf, parseProtobuf } from '../../schema';

/** A protobuf envelope names its own kind. */
const NO_KIND = { group: '', version: '', kind: '' };

/** Returns `name`, else `generateName`, else ''. The handler can still read the body. */
export async function peekCreatedName(context: OpenContext, bytesMax: number): Promise<string> {
  const { request, types } = context;
  const bytes = await request.readBody(bytesMax);
  context.request = { ...request, readBody: () => Promise.resolve(bytes) };
  const parseText = request.headers['content-type']?.includes('yaml') ? parseYaml : parseJson;
  const parsed = isProtobuf(bytes)
    ? parseProtobuf(types, NO_KIND, bytes, defaultsBudget())
    : parseText(bytes);
  if (parsed.kind !== 'parsed') return '';
  const { value } = parsed;
  return textAt(value, 'metadata', 'name') || textAt(value, 'metadata', 'generateName');
}
