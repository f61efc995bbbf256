/**
 * Reads the protobuf messages of Kubernetes out of Go programs (K92): their generated code carries
 * the description of each `.proto` file, gzipped, with the options of the Go generator. Programs
 * made with Kubernetes 1.35 and later have them no more, so an older one is read, from the archive
 * that an npm package holds.
 */
import { readFileSync } from 'node:fs';
import { inflateRawSync } from 'node:zlib';
import { ProtoReader } from '../../base/encoding/protobuf';
import { expectShape } from './schema-json';

/** A field as its `.proto` file describes it. */
export interface DescribedField {
  readonly name: string;
  readonly number: number;
  /** `string`, `bool`, `integer`, `double`, `bytes`, or the name of a message. */
  readonly type: string;
  /** Of a map this is what its values are; keys are strings. */
  readonly shape: 'single' | 'list' | 'map';
  /** Whether Go has a pointer there, which tells zero from absent. */
  readonly isPointer: boolean;
}

/** Fields by the name of their message, spelled as in OpenAPI: `io.k8s.api.core.v1.Pod`. */
export type DescribedMessages = Map<string, readonly DescribedField[]>;

/** Where a Go program is. */
export interface ProgramSource {
  readonly archive: string;
  readonly program: string;
  /** Takes the `.proto` files whose path it matches. */
  readonly files: RegExp;
}

/** Adds the messages of a program's `.proto` files to `messages`. */
export function readDescriptors(messages: DescribedMessages, source: ProgramSource): void {
  const program = unpack(source);
  const gzipHeader = Buffer.from([0x1f, 0x8b, 8, 0]);
  const headerLength = 10;
  let found = 0;
  for (let at = program.indexOf(gzipHeader); at >= 0; at = program.indexOf(gzipHeader, at + 1)) {
    const file = inflated(program.subarray(at + headerLength));
    // A file's description begins with its path, which is field 1.
    const path = file?.[0] === 0x0a ? file.toString('utf8', 2, 2 + (file[1] ?? 0)) : '';
    if (file === undefined || !path.endsWith('/generated.proto') || !source.files.test(path)) {
      continue;
    }
    readFile(messages, file);
    found++;
  }
  expectShape(found > 0, `descriptions of .proto files in ${source.program} of ${source.archive}`);
}

/** One file of a zip archive; its data follow its name and what else the header has. */
function unpack({ archive, program }: ProgramSource): Buffer {
  const zip = readFileSync(archive);
  const nameAt = zip.indexOf(program);
  const isEntry = nameAt >= 30 && zip.readUInt32LE(nameAt - 30) === 0x04034b50;
  expectShape(
    isEntry && zip.readUInt16LE(nameAt - 22) === 8,
    `a deflated ${program} in ${archive}`,
  );
  const extraLength = zip.readUInt16LE(nameAt - 2);
  return inflateRawSync(zip.subarray(nameAt + program.length + extraLength));
}

function inflated(bytes: Buffer): Buffer | undefined {
  try {
    return inflateRawSync(bytes);
  } catch {
    return undefined; // Four bytes of code that look like a header.
  }
}

/** `k8s.io.kube_aggregator.…` is `io.k8s.kube-aggregator.…` in OpenAPI. */
function openapiName(message: string): string {
  return message.replace(/^\.?k8s\.io\./, 'io.k8s.').replaceAll('_', '-');
}

/** protobuf: descriptor.proto, FileDescriptorProto. */
function readFile(messages: DescribedMessages, bytes: Uint8Array): void {
  const file = new ProtoReader(bytes);
  const found: ProtoReader[] = [];
  let owner = '';
  while (file.next()) {
    if (file.field === 2) owner = openapiName(file.text());
    else if (file.field === 4) found.push(file.message());
    else file.skip();
  }
  for (const message of found) readMessage(messages, owner, message);
}

/** protobuf: DescriptorProto. */
function readMessage(messages: DescribedMessages, owner: string, message: ProtoReader): void {
  const fields: DescribedField[] = [];
  const nested: ProtoReader[] = [];
  let name = '';
  while (message.next()) {
    if (message.field === 1) name = `${owner}.${message.text()}`;
    else if (message.field === 2) fields.push(readField(message.message()));
    else if (message.field === 3) nested.push(message.message());
    else message.skip();
  }
  // The only nested messages are the entries of maps.
  const entries: DescribedMessages = new Map();
  for (const entry of nested) readMessage(entries, name, entry);
  messages.set(
    name,
    fields.map((field) => {
      const value = entries.get(field.type)?.[1];
      return value === undefined ? field : { ...field, type: value.type, shape: 'map' };
    }),
  );
}

const typeNames: ReadonlyMap<number, string> = new Map([
  [1, 'double'],
  [3, 'integer'],
  [5, 'integer'],
  [8, 'bool'],
  [9, 'string'],
  [12, 'bytes'],
]);

/** protobuf: FieldDescriptorProto. */
function readField(field: ProtoReader): DescribedField {
  let [name, number, label, scalar, message, isPointer] = ['', 0, 0, 0, '', true];
  while (field.next()) {
    if (field.field === 1) name = field.text();
    else if (field.field === 3) number = field.counter();
    else if (field.field === 4) label = field.counter();
    else if (field.field === 5) scalar = field.counter();
    else if (field.field === 6) message = openapiName(field.text());
    else if (field.field === 8) isPointer = isNullable(field.message());
    else field.skip();
  }
  const type = typeNames.get(scalar) ?? message;
  expectShape(type !== '', `a known type of field ${name}, found ${String(scalar)}`);
  return { name, number, type, shape: label === 3 ? 'list' : 'single', isPointer };
}

/** gogoproto: the option `nullable`, true if it is absent. */
function isNullable(options: ProtoReader): boolean {
  let isSet = true;
  while (options.next()) {
    if (options.field === 65001) isSet = options.flag();
    else options.skip();
  }
  return isSet;
}
