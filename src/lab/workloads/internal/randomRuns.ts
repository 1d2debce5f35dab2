/** The random runs that follow the seeds of `synod simulate` and `it.sim`. They are the first ones of `synod check --seed`. */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../core/Protocol.js"
import { turn } from "../../../time/EventLoop.js"
import { startSystem } from "../../checker/Checker.js"
import * as Walks from "../../checker/Walks.js"
import * as SystemTrace from "../../explorer/SystemTrace.js"
import { toText } from "../../explorer/Text.js"
import { type SystemModel, withLastClients } from "../../model/SystemModel.js"

/** The effort counts steps and not time, so that the result is the same on every machine. */
const stepsPerSeed = 8_000

export interface RandomRuns {
  readonly coverage: Walks.Coverage
  /** The claim that the last run has violated, or the function that has thrown, and the lines of that run. */
  readonly failure: { readonly property: string; readonly detail: string; readonly text: string } | undefined
}

export const randomRuns = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  { from, onSeed, seeds }: { readonly from: number; readonly seeds: number; readonly onSeed?: () => void }
): Effect.Effect<RandomRuns> =>
  Effect.gen(function*() {
    const exploration = startSystem(model)
    const start = exploration.run({ maxStates: 1 })
    const walking = Walks.start(exploration, from)
    for (let done = 1; done <= seeds && !walking.run({ steps: done * stepsPerSeed }).isFailed; done++) {
      onSeed?.()
      yield* turn
    }

    const { failure, properties, walks: coverage } = walking.addTo(start)
    const violated = properties.find(({ verdict }) => verdict === "violated")
    if (!coverage.isFailed) return { coverage, failure: undefined }
    const steps = violated?.trace ?? failure!.trace // a run fails in one of these ways
    const property = violated?.name ?? failure!.place
    const detail = violated === undefined
      ? `threw: ${failure!.reason}`
      : ["violated", violated.reason ?? []].flat().join(": ") + (violated.caveat ? `, but ${violated.caveat}` : "")
    const trace = SystemTrace.make(withLastClients(model), {
      steps,
      loop: violated?.loop,
      finding: `${property}: ${detail}`
    })
    return { coverage, failure: { property, detail, text: toText(trace).trimEnd() } }
  })
