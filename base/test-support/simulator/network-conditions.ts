/** Delay, loss and corruption settings of a simulated network. */

/** Network settings, which may change during a run. Rates are probabilities per frame. */
export interface SimNetworkConditions {
  delayMinMs: number;
  delayMaxMs: number;
  /** Rate of frames with an extra delay, exponentially distributed with mean `tailMeanMs`. */
  tailRate: number;
  tailMeanMs: number;
  /** `dropRate` and the following rates apply only to lossy links. */
  dropRate: number;
  /** Rate of duplicates. The copy arrives up to `doubleLateMs` later, on the link open by then. */
  doubleRate: number;
  doubleLateMs: number;
  /** Rate of frames that may overtake earlier ones. */
  overtakeRate: number;
  /** Rate of frames with a flipped bit. */
  flipRate: number;
  /** Rate of in-flight frames that are still delivered after their link has closed (N9). */
  staleRate: number;
}

/** A network without faults. */
export const GOOD_NETWORK: Readonly<SimNetworkConditions> = {
  delayMinMs: 0.2,
  delayMaxMs: 1,
  tailRate: 0,
  tailMeanMs: 0,
  dropRate: 0,
  doubleRate: 0,
  doubleLateMs: 0,
  overtakeRate: 0,
  flipRate: 0,
  staleRate: 0,
};
