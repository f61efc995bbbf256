/** What the links of a simulated network do to frames. */

/** How the network behaves; may be changed while it runs. Rates are chances of each frame. */
export interface SimNetworkConditions {
  delayMinMs: number;
  delayMaxMs: number;
  /** A part of the frames takes longer, with an exponential tail of this mean. */
  tailRate: number;
  tailMeanMs: number;
  /** The rest is for lossy links only. */
  dropRate: number;
  /** A second copy arrives up to so much later, on whatever link there is then. */
  doubleRate: number;
  doubleLateMs: number;
  /** The frame does not wait for those before it. */
  overtakeRate: number;
  /** A bit arrives wrong. */
  flipRate: number;
  /** A frame that was under way when its link ended arrives all the same (T9). */
  staleRate: number;
}

/** How a network behaves that nothing disturbs. */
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
