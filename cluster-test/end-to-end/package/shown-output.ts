/** Compares a command's output with the lines that a page shows, in which `...` is any text. */
import assert from 'node:assert/strict';
import type { Test } from 'tap';

/** Pages show revisions from 200 to 299. */
const REVISION = /^2\d\d$/;

/** The output on one page. A revision must mean the same wherever it appears there. */
export class ShownOutput {
  readonly #varying: RegExp;
  /** The real revision for each one on the page. */
  readonly #revisions = new Map<string, string>();

  /** `varying` is a global pattern for the numbers that may differ in a real run. */
  constructor(varying: RegExp) {
    this.#varying = varying;
  }

  /** How many different real revisions the checks have seen. */
  get revisionCount(): number {
    return new Set(this.#revisions.values()).size;
  }

  /** Whether the output has the lines in any order, since any replica may be the leader. */
  hasRows(output: string, shown: readonly string[]): boolean {
    const unused = output.split('\n');
    return shown.every((line) => {
      const index = unused.findIndex((each) => this.#patternOf(line).test(each));
      return line === '...' || (index >= 0 && unused.splice(index, 1).length > 0);
    });
  }

  /** Checks that the output is exactly the shown lines, unless these leave something out. */
  check(t: Test, output: string, shown: readonly string[]): void {
    const expected = shown.filter((line) => line !== '...');
    const isShown = (line: string) => expected.some((each) => this.#patternOf(each).test(line));
    const lines = output
      .split('\n')
      .filter((line) => line !== '')
      .filter((line) => expected.length === shown.length || isShown(line));
    assert.equal(lines.length, expected.length, `Expected:\n${shown.join('\n')}\nGot:\n${output}`);
    expected.forEach((line, i) => {
      t.match(lines[i], this.#patternOf(line), line);
      const real =
        this.#patternOf(line)
          .exec(lines[i] ?? '')
          ?.slice(1) ?? [];
      line.match(this.#varying)?.forEach((number, at) => {
        if (!REVISION.test(number)) return;
        const earlier = this.#revisions.get(number);
        if (earlier !== undefined) t.equal(real[at], earlier, `revision ${number}`);
        this.#revisions.set(number, real[at] ?? '');
      });
    });
  }

  #patternOf(line: string): RegExp {
    const source = line
      .trim()
      .replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
      .replaceAll('\\.\\.\\.', '.*')
      .replace(/ +/g, ' +')
      .replace(this.#varying, '([\\d,]+)');
    return new RegExp(`^ *${source} *$`);
  }
}
