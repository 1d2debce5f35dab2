/** The states of Effect 4 are plain objects. */
export const isHistogramState = (state: object) => "buckets" in state

export const isGaugeState = (state: object) => "value" in state

export const isCounterState = (state: object) => "incremental" in state
