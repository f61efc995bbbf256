/** The `grpc-timeout` header: how long the caller waits, as up to eight digits and a unit. */

const UNITS_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** Milliseconds; undefined if the text has another form. */
export function parseTimeoutMs(text: string): number | undefined {
  const found = /^(\d{1,8})([HMSmun])$/.exec(text);
  const unit = UNITS_MS[found?.[2] ?? ''];
  return unit === undefined ? undefined : Number(found?.[1]) * unit;
}
