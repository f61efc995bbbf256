/** How much `npm run bench -- store` measures. */
export interface StoreBenchOptions {
  /** How many old versions a compaction removes while puts go on. */
  readonly versions: number;
}
