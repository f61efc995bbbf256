/** Parses a configuration as kind does: any scalar is a string, and no field may be unknown. */
import { isPair, parseAllDocuments, visit, type Document, type Scalar } from 'yaml';
import type { Json } from '../../apiserver/machinery/object';
import { Section } from '../../setup/kubeconfig/section';

const API_VERSION = 'kind.x-k8s.io/v1alpha4';
const PATCHES = ['kubeadmConfigPatches', 'kubeadmConfigPatchesJSON6902'];

const FIELDS = {
  cluster: [
    'kind',
    'apiVersion',
    'name',
    'nodes',
    'networking',
    'featureGates',
    'runtimeConfig',
    ...PATCHES,
    'containerdConfigPatches',
    'containerdConfigPatchesJSON6902',
  ],
  networking: [
    'ipFamily',
    'apiServerPort',
    'apiServerAddress',
    'podSubnet',
    'serviceSubnet',
    'disableDefaultCNI',
    'kubeProxyMode',
    'dnsSearch',
  ],
  node: ['role', 'image', 'labels', 'extraMounts', 'extraPortMappings', ...PATCHES],
  port: ['containerPort', 'hostPort', 'listenAddress', 'protocol'],
};

/** The configuration of a cluster that was given none. */
export const DEFAULT_CONFIG = `{kind: Cluster, apiVersion: ${API_VERSION}}`;

/** Throws for another kind of file, and for an unknown field. */
export function parseConfig(text: string): Section {
  const [config = new Section({}, '')] = parseDocuments(text);
  if (config.text('apiVersion') !== API_VERSION)
    throw config.error('apiVersion', `must be ${API_VERSION}`);
  if (config.text('kind') !== 'Cluster') throw config.error('kind', 'must be Cluster');
  checkNames(config, FIELDS.cluster);
  checkNames(config.section('networking'), FIELDS.networking);
  for (const node of config.sections('nodes')) {
    checkNames(node, FIELDS.node);
    for (const port of node.sections('extraPortMappings')) checkNames(port, FIELDS.port);
  }
  return config;
}

/** The documents of a YAML text, which must be maps. */
export function parseDocuments(text: string): readonly Section[] {
  return parseValues(text).map((value) => new Section(value, ''));
}

/** The documents of a YAML text, in which `1.10` and `true` stay as they are spelled. */
export function parseValues(text: string): readonly Json[] {
  const source = text.replace(/\r\n?/g, '\n');
  return parseYaml(source).map((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw new Error(error.message.replace(/:\n.*/s, ''));
    visit(document, {
      Scalar: (_, scalar, path) => {
        const field = path.at(-2);
        if (isPair(field) && String(field.key) === 'kubeadmConfigPatches')
          checkPatch(scalar, source);
      },
    });
    return document.toJS({ maxAliasCount: 10_000 }) as Json;
  });
}

function parseYaml(text: string): readonly Document[] {
  return parseAllDocuments(text, { schema: 'failsafe', customTags: ['null'], merge: true });
}

/** Throws a patch's syntax error with its line in `file`. Only a literal block keeps its lines. */
function checkPatch({ value, type, range }: Scalar, file: string): void {
  const [error] = parseYaml(String(value)).flatMap(({ errors }) => errors);
  if (error === undefined) return;
  const first = file.slice(0, range?.[0]).split('\n').length;
  const line = first + (type === 'BLOCK_LITERAL' ? (error.linePos?.[0].line ?? 0) : 0);
  throw new Error(`${error.message.replace(/ at line .*/s, '')} in the patch at line ${line}`);
}

/** Reads a field that must be one of `choices`, the first by default. */
export function choiceAt(
  section: Section,
  name: string,
  choices: readonly [string, ...string[]],
): string {
  const text = section.text(name) || choices[0];
  if (choices.includes(text)) return text;
  throw section.error(name, `must be ${choices.join(' or ')}, got "${text}"`);
}

/** False by default. */
export function booleanAt(section: Section, name: string): boolean {
  const text = section.text(name);
  if (/^(true|yes|on|y)$/i.test(text)) return true;
  if (/^(false|no|off|n|)$/i.test(text)) return false;
  throw section.error(name, `must be true or false, got "${text}"`);
}

/** 0 stands for any free port, as -1 does in the file. */
export function portAt(section: Section, name: string): number {
  const port = Number(section.text(name));
  if (Number.isInteger(port) && port >= -1 && port <= 65_535) return Math.max(port, 0);
  throw section.error(name, `must be a port number, got "${section.text(name)}"`);
}

function checkNames(section: Section, known: readonly string[]): void {
  const unknown = section.names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw section.error(unknown, 'is not a field that kind knows');
}
