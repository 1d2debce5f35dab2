/** Runs a check for `ActorCheck.run`, `it.check` and `synod check`. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Microtask from "../../../fibers/Microtask.js"
import { pageOf } from "../../story/page.js"
import { type Application, applicationOf } from "./Application.js"
import { explore } from "./explore.js"
import type { Checked } from "./portable.js"
import { replay } from "./replay/replay.js"
import { reportOf } from "./report.js"
import { recordsOf } from "./story.js"
import { canRunMicrotasks } from "./tasks/Promises.js"
import { noRefusedCalls, type Options } from "./types.js"
import { prepare, type Prepared } from "./variables/prepare.js"

const decide = (application: Application, prepared: Prepared): Checked => {
  const exploration = explore(application, prepared)
  const { counterexample } = exploration
  const mismatch = counterexample === undefined || counterexample.violations[0]?.name === noRefusedCalls
    ? undefined
    : replay(exploration.worlds, prepared.services, counterexample)
  const report = reportOf(exploration, mismatch)
  const readings = report.story.includes("") ? report.story.slice(report.story.indexOf("")) : []
  const failure = [report.text.split("\n\n")[0], ...readings].join("\n")
  return { report, toHtml: counterexample && ((title) => pageOf(recordsOf(counterexample), { title, failure })) }
}

/** A test may replace the global one. */
const nextTurn = setImmediate

/** Only a callback of the event loop can run the reactions of promises. */
const decideInNextTurn = (application: Application, prepared: Prepared) =>
  Microtask.callback<Checked>((resume) => {
    nextTurn(() => {
      let result: Effect.Effect<Checked>
      try {
        result = Effect.succeed(decide({ ...application, followsPromises: canRunMicrotasks() }, prepared))
      } catch (error) {
        result = Effect.die(error)
      }
      resume(result)
    })
  })

/** True within `Effect.runSync`, which cannot wait for a turn. */
const isSynchronous = (): boolean => Fiber.getCurrent()?.cache.scheduler.executionMode === "sync"

export const check = <R, P>(options: Options<R, P>): Effect.Effect<Checked> =>
  Effect.scoped(Effect.gen(function*() {
    const application = applicationOf(options)
    const prepared = yield* prepare(application)
    return isSynchronous() ? decide(application, prepared) : yield* decideInNextTurn(application, prepared)
  }))

export const checkAsPromise = <R, P>(options: Options<R, P>): Promise<Checked> => Effect.runPromise(check(options))
