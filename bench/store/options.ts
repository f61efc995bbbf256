/** How much `npm run bench -- store` measures. */
export interface StoreBenchOptions {
  /** Of each row that is a load. */
  readonly seconds: number;
  /** How many old versions a compaction removes while puts go on. */
  readonly versions: number;
}
