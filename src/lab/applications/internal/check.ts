/** Runs a check for `ActorCheck.run`, `it.check` and `synod check`. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { pageOf } from "../../story/page.js"
import { applicationOf } from "./Application.js"
import { explore } from "./explore.js"
import type { Checked } from "./portable.js"
import { replay } from "./replay/replay.js"
import { reportOf } from "./report.js"
import { recordsOf } from "./story.js"
import type { Options } from "./types.js"
import { prepare } from "./variables/prepare.js"

export const check = <R>(options: Options<R>): Effect.Effect<Checked> =>
  Effect.scoped(Effect.gen(function*() {
    const application = applicationOf(options)
    const prepared = yield* prepare(application)
    const exploration = explore(application, prepared)
    const { counterexample } = exploration
    const mismatch = counterexample && replay(exploration.worlds, prepared.services, counterexample)
    const report = reportOf(application, exploration, mismatch)
    const readings = report.story.includes("") ? report.story.slice(report.story.indexOf("")) : []
    const failure = [report.text.split("\n\n")[0], ...readings].join("\n")
    return { report, toHtml: counterexample && ((title) => pageOf(recordsOf(counterexample), { title, failure })) }
  }))

export const checkAsPromise = async <R>(options: Options<R>): Promise<Checked> => {
  const exit = await Effect.runPromiseExit(check(options))
  if (exit._tag === "Failure") throw Cause.squash(exit.cause)
  return exit.value
}
