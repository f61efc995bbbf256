/**
 * The generated parts of docs/reference/benchmarks.md. A paragraph that is only a benchmark's
 * command is followed by that benchmark's tables.
 *
 * The page itself records the origin of each table, which is a build and a machine. One line names
 * the most common origin, and each table of another origin has a note.
 */

/** The tables of one command. */
export interface Measurement {
  readonly tables: readonly string[];
  /** Completes the sentence "This table is from". */
  readonly origin: string;
}

/** A paragraph, and if it is a command, the generated ones after it. */
interface Block {
  readonly text: string;
  readonly command: string | undefined;
  tables: readonly string[];
  origin: string;
}

const COMMAND = /^`npm run bench -- ([^`]+)`(?: \(.*\))?$/;
const PAGE_ORIGIN = /^(?:All tables are|Unless a table says otherwise, it is) from (.+)\.$/s;
const OWN_ORIGIN = /^(?:This table is|These tables are) from (.+)\.$/s;
const UNMEASURED = 'This has not been measured yet.';
/** What a benchmark prints when it leaves rows or columns out, and still exits with 0. */
const OMISSION = /^(?:Skipped|Skipping|This benchmark needs) .*/m;

/** The commands of the page, without `npm run bench --`. */
export function commandsOf(page: string): readonly string[] {
  return parse(page).flatMap(({ command }) => command ?? []);
}

/** The commands that a name stands for: the one with that number, or all that begin with it. */
export function commandsNamed(commands: readonly string[], name: string): readonly string[] {
  return commands.filter(
    (each, at) => name === String(at + 1) || `${each} `.startsWith(`${name} `),
  );
}

/** Splits a command as a shell would. It may have single quotes around a whole argument. */
export function argumentsOf(command: string): readonly string[] {
  return [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
}

/** The tables in a benchmark's output. Throws if it has none, or reports an omission. */
export function tablesOf(output: string): readonly string[] {
  const omission = OMISSION.exec(output)?.[0];
  if (omission !== undefined) throw new Error(omission);
  const rows = output.split('\n').filter((line) => line.startsWith('|'));
  if (rows.length === 0) throw new Error('The benchmark printed no table.');
  // A head is the row above the dashes.
  return rows.join('\n').split(/\n(?=.*\n\|---)/);
}

/** Replaces the tables of a command. Every other table keeps its origin. */
export function withMeasurement(page: string, command: string, measured: Measurement): string {
  const blocks = parse(page).map((block) =>
    block.command === command ? { ...block, ...measured } : block,
  );
  const origins = blocks.filter(({ tables }) => tables.length > 0).map(({ origin }) => origin);
  const count = (origin: string): number => origins.filter((each) => each === origin).length;
  const [common = measured.origin] = origins.toSorted((a, b) => count(b) - count(a));
  const isUniform = count(common) === origins.length;
  const line = isUniform ? 'All tables are' : 'Unless a table says otherwise, it is';
  const paragraphs = blocks.flatMap((block) =>
    PAGE_ORIGIN.test(block.text) ? `${line} from ${common}.` : paragraphsOf(block, common),
  );
  return `${paragraphs.join('\n\n')}\n`;
}

function paragraphsOf({ text, command, tables, origin }: Block, common: string): readonly string[] {
  if (command === undefined) return [text];
  if (tables.length === 0) return [text, UNMEASURED];
  const subject = tables.length === 1 ? 'This table is' : 'These tables are';
  return [text, ...tables, ...(origin === common ? [] : [`${subject} from ${origin}.`])];
}

function parse(page: string): readonly Block[] {
  const paragraphs = page.trimEnd().split(/\n{2,}/);
  const [origin, second] = paragraphs.flatMap((text) => PAGE_ORIGIN.exec(text)?.[1] ?? []);
  if (origin === undefined || second !== undefined) {
    throw new Error('The page needs exactly one paragraph "All tables are from ...".');
  }
  const blocks: Block[] = [];
  for (const text of paragraphs) {
    const last = blocks.at(-1);
    const ownOrigin = OWN_ORIGIN.exec(text)?.[1];
    const isTable = text.startsWith('|');
    if (last?.command !== undefined && (isTable || ownOrigin || text === UNMEASURED)) {
      if (isTable) last.tables = [...last.tables, text];
      last.origin = ownOrigin ?? last.origin;
    } else {
      blocks.push({ text, command: COMMAND.exec(text)?.[1], tables: [], origin });
    }
  }
  return blocks;
}
