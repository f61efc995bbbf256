/**
 * Reads static tokens from a CSV file, as kube-apiserver's `--token-auth-file` does (K67):
 * `token,user,uid[,"group1,group2"]`. Beyond that, a line that starts with `#` is a comment and
 * spaces around a field are dropped. Errors name the line and never quote it: it is a secret.
 */
import { CsvError, parse } from '../../base/bundled/csv-parse';
import type { Warn } from '../machinery/config-field';
import type { StaticToken } from './bearer';

const FORMAT = 'expected token,user,uid[,"group1,group2"]';

/** Returns the tokens in file order. Throws an `Error` that names the line. */
export function parseTokenFile(text: string, warn?: Warn): readonly StaticToken[] {
  const tokens = new Map<string, StaticToken>();
  const invalid = (line: unknown, problem: string): Error =>
    new Error(`line ${String(line)}: ${problem}; ${FORMAT}`);
  try {
    parse(text, {
      comment: '#',
      comment_no_infix: true,
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
      skip_records_with_empty_values: true,
      trim: true,
      on_record: (record, { lines }) => {
        const [token = ''] = record;
        const problem = problemOf(record, tokens.get(token));
        if (problem !== undefined) throw invalid(lines, problem);
        for (const each of mistakesOf(record, tokens.has(token))) warn?.(`line ${lines}: ${each}`);
        if (token !== '' && !isHeader(record)) tokens.set(token, tokenOf(record));
        return null;
      },
    });
  } catch (error) {
    throw error instanceof CsvError ? invalid(error['lines'], 'misplaced quote') : error;
  }
  return [...tokens.values()];
}

function problemOf(
  record: readonly string[],
  earlier: StaticToken | undefined,
): string | undefined {
  if (record.length < 3) return 'fewer than three comma-separated fields';
  if (record[1] === '') return 'the user name is empty';
  // Kubernetes accepts this, and logs the earlier user in as the later one.
  if (earlier !== undefined && earlier.user.name !== record[1]) {
    return 'an earlier line gives the same token to another user';
  }
  return undefined;
}

/** The mistakes that Kubernetes accepts, and that give no user another's rights. */
function* mistakesOf(record: readonly string[], isRepeated: boolean): Generator<string> {
  if (record[0] === '') yield 'the token is empty, so the line is ignored';
  if (isRepeated) yield 'the token is repeated, and its last line counts';
  if (record.slice(4).some((field) => field !== '')) {
    yield 'columns after the fourth are ignored: several groups need quotes';
  }
}

/** A spreadsheet's header row must not make "token" a valid credential. */
function isHeader(record: readonly string[]): boolean {
  return /^token,user(name)?,uid,groups,*$/i.test(record.join(','));
}

function tokenOf([token = '', name = '', uid = '', list = '']: readonly string[]): StaticToken {
  const groups = list.split(',').map((group) => group.trim());
  return { token, user: { name, uid, groups: groups.filter((group) => group !== ''), extra: {} } };
}
