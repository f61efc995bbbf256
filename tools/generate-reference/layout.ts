/**
 * The layout of an API page: a table row for each option and method, where the plugin's own layout
 * has a section. The plugin still writes the types, comments and links.
 */
import { inspect } from 'node:util';
import {
  ReflectionKind,
  type DeclarationReflection,
  type Reflection,
  type SignatureReflection,
  type SomeType,
} from 'typedoc';
import type { MarkdownThemeContext } from 'typedoc-plugin-markdown';
import { isOptions } from '../../base/arguments/check-fields';
import type { ApiPage } from './arrange';
import { commentedFields, linkedBases, membersOf } from './declarations';
import { code, page, table } from './markdown';

/** Writes one page. */
export class PageLayout {
  readonly #context: MarkdownThemeContext;
  readonly #page: ApiPage;

  constructor(context: MarkdownThemeContext, apiPage: ApiPage) {
    this.#context = context;
    this.#page = apiPage;
  }

  /** The whole file. */
  render(): string {
    const { outline, sections } = this.#page;
    const filled = Object.entries(sections).filter(([, declarations]) => declarations.length > 0);
    const link = (each: Reflection): string => `[${code(each.name)}](${this.#context.urlTo(each)})`;
    const text = page(outline.title, [
      outline.introduction,
      ...filled.flatMap(([heading, declarations]) => [
        `## ${heading}`,
        declarations.map(link).join(', '),
        ...declarations.flatMap((each) => [`### ${each.name}`, ...this.#blocksOf(each)]),
      ]),
      ...this.#lowLevelBlocks(),
    ]);
    return text.replaceAll(`](${outline.name}.md#`, '](#');
  }

  /** Names the functions, classes and constants that have no section. */
  #lowLevelBlocks(): string[] {
    const { outline, sections, values } = this.#page;
    if (outline.lowLevel === undefined) return [];
    const shown = Object.values(sections).flatMap((each) => each.map(({ name }) => name));
    const others = Object.keys(values).filter((name) => !shown.includes(name));
    return ['## Low-level exports', outline.lowLevel, others.sort().map(code).join(', ')];
  }

  #blocksOf(declaration: DeclarationReflection): string[] {
    const { isExported, values } = this.#page;
    const value = isExported(declaration) ? values[declaration.name] : undefined;
    // A class that is exported only as a type cannot be constructed.
    const members = membersOf(declaration, isExported).filter(
      (each) => value !== undefined || !each.kindOf(ReflectionKind.Constructor),
    );
    const methods = members.flatMap((each) => each.signatures ?? []);
    const fields = members.filter((each) => each.signatures === undefined);
    const bases = linkedBases(declaration, isExported).map((base) => this.#type(base));
    const isConstant = declaration.kindOf(ReflectionKind.Variable);
    const generic = typeParametersOf(declaration);
    return [
      this.#comment(declaration),
      ...(declaration.signatures ?? []).flatMap((each) => [this.#call(each), this.#comment(each)]),
      ...(members.length === 0 ? this.#definition(declaration, value) : []),
      members.length > 0 && generic !== '' ? `Its type parameters are ${code(generic)}.` : '',
      bases.length === 0 ? '' : `It has all members of ${bases.join(' and ')}.`,
      isConstant ? this.#valueTable(fields, value) : this.#fieldTable(fields),
      table(
        ['method', 'returns', 'description'],
        methods.map((each) => [
          asCode(this.#head(each)),
          this.#type(each.type),
          this.#methodText(each),
        ]),
      ),
    ];
  }

  /** What a type alias stands for, or the type and value of a constant. */
  #definition(declaration: DeclarationReflection, value: unknown): string[] {
    const { type, name } = declaration;
    if (type === undefined) return [];
    if (declaration.kindOf(ReflectionKind.Variable)) {
      const head = `const ${name}: ${this.#text(type)}`;
      if (!isData(value)) return [asCode(head)];
      if (!isOptions(value)) return [asCode(`${head} = ${show(value)}`)];
      const rows = Object.entries(value).map(([key, each]) => [code(key), code(show(each))]);
      return [asCode(head), table(['name', 'value'], rows)];
    }
    const fields = this.#fieldTable(commentedFields(type));
    if (
      type.type === 'union' &&
      (type.elementSummaries ?? type.types.some((each) => each.type === 'reflection'))
    ) {
      const rows = type.types.map((each, i) => [
        this.#type(each),
        this.#context.helpers.getCommentParts(type.elementSummaries?.[i] ?? []),
      ]);
      return [table(['one of', 'description'], rows), fields];
    }
    return [asCode(`type ${name}${typeParametersOf(declaration)} = ${this.#text(type)}`), fields];
  }

  #fieldTable(fields: readonly DeclarationReflection[]): string {
    const rows = fields.map((field) => {
      const { name, flags, type, getSignature } = field;
      return [
        code(flags.isOptional ? `${name}?` : name),
        this.#type(getSignature?.type ?? type, flags.isOptional),
        [this.#comment(getSignature ?? field), ...this.#notes([type])].join(' '),
      ];
    });
    return table(
      ['property', 'type', 'description'],
      [...new Map(rows.map((row) => [row.join(), row])).values()],
    );
  }

  #valueTable(fields: readonly DeclarationReflection[], constant: unknown): string {
    const rows = fields.map((field) => {
      const value = (constant as Record<string, unknown> | undefined)?.[field.name];
      const shown = isData(value) ? code(show(value)) : this.#type(field.type);
      return [code(field.name), shown, this.#comment(field)];
    });
    return table(['name', 'value', 'description'], rows);
  }

  #methodText(signature: SignatureReflection): string {
    const types = [...(signature.parameters ?? []).map((each) => each.type), signature.type];
    const comment = this.#comment(signature) || this.#comment(signature.parent);
    return [comment, ...this.#notes(types)].join(' ');
  }

  #notes(types: readonly (SomeType | undefined)[]): string[] {
    return types
      .flatMap(commentedFields)
      .map((each) => `${code(each.name)}: ${this.#comment(each)}`);
  }

  #call(signature: SignatureReflection): string {
    return asCode(`${this.#head(signature)}: ${this.#text(signature.type)}`);
  }

  #head(signature: SignatureReflection): string {
    const { kind, parent, parameters = [] } = signature;
    const name = signature.name.replace(/^\[(?!Symbol)/, '[Symbol.');
    const isNew = kind === ReflectionKind.ConstructorSignature;
    const prefix = isNew ? 'new ' : parent.flags.isStatic ? 'static ' : '';
    const list = parameters.map(({ name: given, flags, type }) => {
      const parameter = given === '__namedParameters' ? 'options' : given;
      const label = `${flags.isRest ? '...' : ''}${parameter}${flags.isOptional ? '?' : ''}: `;
      return label + this.#text(type, flags.isOptional);
    });
    const optional = parent.flags.isOptional ? '?' : '';
    return `${prefix}${name}${optional}${typeParametersOf(signature)}(${list.join(', ')})`;
  }

  #type(type: SomeType | undefined, isOptional = false): string {
    return asCode(this.#text(type, isOptional));
  }

  #text(type: SomeType | undefined, isOptional = false): string {
    const text = this.#context.partials.someType(type).replaceAll('\\<`ArrayBufferLike`\\>', '');
    return isOptional ? text.replace(/ \\\| `undefined`$/, '') : text;
  }

  /** A page that a comment cites becomes a link. */
  #comment({ comment }: Reflection): string {
    const text = comment === undefined ? '' : this.#context.partials.comment(comment).trim();
    return text.replace(/(?<![\w/`])docs\/([\w/-]+\.md(?:#[\w-]+)?)/g, '[$1](../$1)');
  }
}

/** The plugin gives each name a code span. One span from link to link reads better as source. */
function asCode(text: string): string {
  const pieces = text.split(/(\[`[^`]+`\]\([^)]+\))/).map((piece, i) => {
    const isLink = i % 2 === 1;
    const plain = piece.replace(/\\(.)|`|\*(?=\w+\*)|(?<=\*\w+)\*/g, '$1').replaceAll('; }', ' }');
    if (isLink) return piece;
    return plain.replace(/\S(?:.*\S)?/s, code);
  });
  return pieces.join('');
}

function typeParametersOf({
  typeParameters = [],
}: DeclarationReflection | SignatureReflection): string {
  return typeParameters.length === 0
    ? ''
    : `<${typeParameters.map(({ name }) => name).join(', ')}>`;
}

function isData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null)
    return !['function', 'undefined'].includes(typeof value);
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  return isPlain && Object.values(value).every(isData);
}

function show(value: unknown): string {
  return inspect(value, { depth: null, compact: true, breakLength: Infinity });
}
