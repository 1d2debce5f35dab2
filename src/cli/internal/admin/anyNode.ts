/** Lets one action of `synod admin` serve the nodes of an application and those of `synod node`, whose APIs differ. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { routes } from "../../../cluster/contract/actors/api.js"
import { BadInput } from "../../Errors.js"
import type { Action } from "../arguments/actions.js"
import * as Options from "../arguments/inputs.js"
import { connectionOptions, httpOf, urlsOf } from "./connection.js"

/** Finds out whether the given words concern an application. */
type Detector = Options.Input<Effect.Effect<boolean, BadInput>>

const probeMillis = 10_000

/** Only the node of an application has this probe. The first endpoint that answers decides. */
export const byEndpoint: Detector = Options.all(connectionOptions).pipe(
  Options.map((given) =>
    Effect.scoped(Effect.gen(function*() {
      const urls = yield* urlsOf(given)
      if (urls.some((url) => url.includes("#token="))) return true
      const http = yield* httpOf(given)
      const probe = (url: string) =>
        http.get(`${url.includes("://") ? "" : "http://"}${url.replace(/\/+$/, "")}${routes.live.path}`).pipe(
          Effect.flatMap(({ status, text }) =>
            Effect.map(text, (body) => status === 200 ? body === `{"status":"ok"}` : body.includes("api/health"))
          ),
          Effect.timeout(probeMillis)
        )
      return yield* Effect.orElseSucceed(Effect.raceAll(urls.map(probe)), () => false)
    }))
  )
)

/** For a pipe, and for a file that is no backup of either kind, `--peers` decides. */
export const byFile: Detector = Options.all({
  file: Options.argument("FILE"),
  peers: Options.optional(Options.text("peers"))
}).pipe(
  Options.map(({ file, peers }) =>
    Effect.promise(() => import("../../../cluster/internal/backup/open.js")).pipe(
      Effect.flatMap(({ kindIn }) => kindIn(file)),
      Effect.map((kind) => kind === undefined ? Option.isNone(peers) : kind === "application")
    )
  )
)

/** Both actions must take the same arguments. An option of only the other one is refused. */
export const forAnyNode = (isApplication: Detector, application: Action, server: Action): Action => {
  const onlyIn = ({ run }: Action, other: Action) =>
    run.described.filter(({ name }) => other.run.described.every((one) => one.name !== name))
  const described = [
    ...application.run.described,
    ...onlyIn(server, application).map((one) => ({ ...one, text: `only for \`synod node\`: ${one.text}` }))
  ]
  const read: Action["run"]["read"] = (given) => {
    const copy = () => ({ ...given, words: [...given.words] })
    const [detect, ofServer, ofApplication] = [
      isApplication.read(copy()),
      server.run.read(copy()),
      application.run.read(given)
    ]
    const run = (isOfApplication: boolean) => {
      const foreign = (isOfApplication ? onlyIn(server, application) : onlyIn(application, server))
        .find(({ name }) => given.options.has(name))
      if (foreign === undefined) {
        return Result.getOrElse(
          isOfApplication ? ofApplication : ofServer,
          ({ line }) => new BadInput({ message: line })
        )
      }
      const kind = isOfApplication
        ? "`synod node`, and this is an application"
        : "applications, and none was found there"
      return new BadInput({ message: `--${foreign.name} is only for ${kind}` })
    }
    return Result.flatMap(ofApplication, () => Result.map(detect, Effect.flatMap(run)))
  }
  return { summary: application.summary, run: { ...Options.none, described, read } }
}
