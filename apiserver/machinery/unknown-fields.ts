/** The strict decoding errors for the fields that a type or schema does not have (K50). */
import { fieldPath } from '../../base/encoding/json-parser';
import { ERROR_TEXT_MAX, ERRORS_MAX } from './error-budget';
import { goQuote } from './go-quote';

/** Lists only the first ones. They are mostly warnings, so their number is no reason to fail. */
export class UnknownFields {
  /** `unknown field "spec.zz"` */
  readonly texts: string[] = [];
  readonly #countMax: number;
  #length = 0;

  constructor(countMax = ERRORS_MAX) {
    this.#countMax = countMax;
  }

  add(path: readonly (string | number)[]): void {
    if (!this.#isFull) this.addText(`unknown field ${goQuote(fieldPath(path))}`);
  }

  /** Adds an error of a part that was decoded on its own. */
  addText(text: string): void {
    if (this.#isFull) return;
    this.texts.push(text);
    this.#length += text.length;
  }

  get #isFull(): boolean {
    return this.texts.length >= this.#countMax || this.#length >= ERROR_TEXT_MAX;
  }
}
