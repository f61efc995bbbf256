/** Finds paraphrases and dead citations in comments, test titles and identifiers. */
import * as ts from 'typescript';
import type { SourceFile } from './source-tree';

/** Each pattern, with what to write instead. */
const REJECTED: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/\b(?:(?:no|some|any|every)body|whoever|whom)\b/i, 'name the actor'],
  [/\banew\b/i, 'say "again"'],
  [/\bmended\b/i, 'say "fixed"'],
  [/\bunder way\b/i, 'say "in flight" or "in progress"'],
  [/\bstands still\b/i, 'say "is paused" or "does not change"'],
  [/\b(?:is|are) made of\b/i, 'say what it is for'],
  [/\b(?:spec: (?:raft|store|testing|\d)|style: (?:types|async|errors))/, 'state the fact'],
];

/** The start of a doc comment whose subject the reader would have to guess. */
const VAGUE_OPENING =
  /^ *\/\*\*[\s*]*(Its?|They|Their|These|Those|Of|Such as|The same|Th(?:is|at) (?:is|of))\b/gm;

/** The name of a released flag. */
const ALLOWED_NAME = 'beginAnew';

/** One complaint for each rejected wording in a file. */
export function wordingComplaints({ path, ast }: SourceFile): readonly string[] {
  // Most files have no match at all, and need no walk.
  const words = splitNames(ast.text);
  if (!REJECTED.some(([pattern]) => pattern.test(words))) return [];
  return [...proseOf(ast)].flatMap(([position, text]) =>
    REJECTED.flatMap(([pattern, advice]) => {
      const found = pattern.exec(text)?.[0];
      const line = ast.getLineAndCharacterOfPosition(position).line + 1;
      return found === undefined ? [] : [`${path}:${line} says "${found}": ${advice}`];
    }),
  );
}

/** One complaint for each doc comment that opens with a pronoun instead of its subject. */
export function openingComplaints({ path, text }: SourceFile): readonly string[] {
  return [...text.matchAll(VAGUE_OPENING)].map(({ 1: opening, index }) => {
    const line = text.slice(0, index).split('\n').length;
    return `${path}:${line} opens with "${String(opening)}": name the subject`;
  });
}

function splitNames(text: string): string {
  return text.replace(/(?<=[a-z])(?=[A-Z])|_/g, ' ');
}

/** Comments, test titles and the words of identifiers, by position. */
function proseOf(ast: ts.SourceFile): ReadonlyMap<number, string> {
  const prose = new Map<number, string>();
  const add = (start: number, end: number): void => {
    prose.set(start, ast.text.slice(start, end));
  };
  const visit = (node: ts.Node): void => {
    ts.forEachLeadingCommentRange(ast.text, node.pos, add);
    ts.forEachTrailingCommentRange(ast.text, node.end, add);
    if (ts.isMemberName(node) && node.text !== ALLOWED_NAME) {
      prose.set(node.getStart(ast), splitNames(node.text));
    }
    if (ts.isCallExpression(node) && node.expression.getText(ast) === 't.test') {
      const [title] = node.arguments;
      if (title !== undefined) add(title.getStart(ast), title.end);
    }
    ts.forEachChild(node, visit);
  };
  visit(ast);
  return prose;
}
