/** Random walks instead of a complete search: the options of `synod check --walks`, and their report. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Report } from "../../../lab/checker/Checker.js"
import type * as Walks from "../../../lab/checker/Walks.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { choice, integer } from "../arguments/options.js"

/** The options. */
export const options = {
  walks: integer("walks", { min: 1, max: 1_000_000_000 }).pipe(
    Options.optional,
    Options.withDescription(
      "number of random walks instead of the complete search; they stop at the first violation, and cannot show that a property holds"
    )
  ),
  seed: integer("seed", { min: 0, max: Number.MAX_SAFE_INTEGER }).pipe(
    Options.optional,
    Options.withDescription("seed of --walks; defaults to 1")
  ),
  strategy: choice("strategy", ["uniform", "pct", "swarm"]).pipe(
    Options.optional,
    Options.withDescription(
      "how --walks chooses: uniform (default) takes any step, and prefers new states; pct uses random priorities that change d-1 times; swarm leaves out some kinds of steps in each walk"
    )
  )
}

interface Given {
  readonly walks: Option.Option<number>
  readonly seed: Option.Option<number>
  readonly strategy: Option.Option<"uniform" | "pct" | "swarm">
  readonly workers: number
  readonly maxDepth: Option.Option<number>
}

/** Returns the requested walks, or undefined if the whole space is to be searched. */
export const walking = (given: Given): Effect.Effect<Walks.Options | undefined, BadInput> => {
  if (Option.isNone(given.walks)) {
    const stray = Option.isSome(given.seed) ? "--seed" : Option.isSome(given.strategy) ? "--strategy" : undefined
    return stray === undefined
      ? Effect.succeed(undefined)
      : new BadInput({ message: `${stray} is an option of --walks, which is not given` })
  }
  if (given.workers > 1) return new BadInput({ message: "--workers: walks are walked by one worker" })
  return Effect.succeed({
    walks: given.walks.value,
    seed: Option.getOrElse(given.seed, () => 1),
    strategy: Option.getOrElse(given.strategy, () => "uniform" as const),
    // the depth counts levels, and the initial states are the first one
    ...(Option.isNone(given.maxDepth) ? {} : { maxSteps: Math.max(1, given.maxDepth.value - 1) })
  })
}

/** Returns what the walks covered, if the report is one of walks. */
export const coverageOf = (report: Report<unknown> | Walks.WalkReport<unknown>): Walks.Coverage | undefined =>
  "walks" in report ? report.walks : undefined

/** The same as lines for people. */
export const lines = (
  { kinds, lengths, pct, seed, steps, strategy, violations, walks }: Walks.Coverage
): ReadonlyArray<string> => [
  `${walks} walks (${strategy}, seed ${seed}): ${steps} steps, a walk ${lengths.min} to ${lengths.max}, median ${lengths.median}`,
  `steps by kind: ${Object.entries(kinds).map(([kind, count]) => `${kind} ${count}`).join(", ")}`,
  ...(pct === undefined
    ? []
    : [
      `a bug of depth ${pct.depth} is met by a walk with probability ${
        pct.bound.toPrecision(2)
      } at least (${pct.actors} actors, ${pct.steps} steps)`
    ]),
  ...violations.map(({ found, property, tape, walk }) =>
    `walk ${walk}: ${property ?? "a function of the model threw"} after ${found} steps, shrunk to ${tape.length - 1}`
  )
]
