/** The valid settings of `FaultInjection`. */
import * as Rules from "../../../core/internal/faultSettings.js"

const { anything: _tag, millis, optional, probability, struct } = Rules

const delay = Rules.tagged({
  Constant: struct({ _tag, millis }),
  Uniform: struct({ _tag, min: millis, max: millis }, ["min", "max"]),
  Exponential: struct({ _tag, min: millis, mean: millis }, ["min", "mean"]),
  LongTail: struct({ _tag, min: millis, typical: millis, tail: millis, probability }, ["min", "typical", "tail"])
}, `{ _tag: "Constant", millis: 20 }`)

export const faults = struct({
  loss: optional(probability),
  duplication: optional(probability),
  reordering: optional(struct({ probability, within: optional(Rules.wholeMillis) })),
  corruption: optional(struct({ probability, mode: Rules.oneOf("checked", "unchecked") })),
  delay: optional(delay)
})

export const grudge = Rules.satisfying(
  `a Grudge, such as Grudge.components(["a"], ["b", "c"])`,
  (value) => typeof Reflect.get(Object(value), "get") === "function"
)

export const plan = Rules.plan({
  faults: optional(faults),
  grudge: optional(grudge),
  maxInFlight: optional(Rules.count)
})
