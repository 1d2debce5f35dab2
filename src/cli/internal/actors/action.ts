/** The actions of `synod actors`, and the options that they share. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import { connectionOptions } from "../admin/connection.js"
import type { Action } from "../arguments/actions.js"
import * as Options from "../arguments/inputs.js"
import { decimal } from "../arguments/options.js"
import { type Api, connect, type Problem } from "./connection.js"

type Inputs = { readonly [field: string]: Options.Input<unknown> }
type Given<R> = Options.Values<R> & { readonly json: boolean }
type Result = Effect.Effect<void, Problem, Scope>

export const flag = (name: string, what: string) => Options.boolean(name).pipe(Options.withDescription(what))

export const maybe = (name: string, what: string) =>
  Options.text(name).pipe(Options.withDescription(what), Options.optional, Options.map(Option.getOrUndefined))

export const actor = { type: Options.argument("TYPE"), id: Options.argument("ID") }

const json = flag("json", "print JSON")

const connection = Options.all({
  ...connectionOptions,
  endpoint: connectionOptions.endpoint.pipe(Options.withDescription(
    "URL of the API of a node; give it several times for several nodes; defaults to SYNOD_ENDPOINTS, which separates them by commas"
  )),
  timeout: decimal("timeout", { min: 0.01, max: 86_400 }).pipe(
    Options.withDefault(90),
    Options.withDescription("seconds to wait for each answer; defaults to 90")
  )
})

/** An action that needs no running application. */
export const local = <const R extends Inputs>(
  summary: string,
  inputs: R,
  run: (given: Given<R>) => Result
): Action => ({
  summary,
  run: Options.all({ own: Options.all(inputs), json }).pipe(
    Options.map(({ json, own }) => Effect.scoped(Effect.suspend(() => run({ ...own, json }))))
  )
})

/** An action that calls the API. */
export const remote = <const R extends Inputs>(
  summary: string,
  inputs: R,
  run: (api: Api, given: Given<R>) => Result
): Action =>
  local(
    summary,
    { own: Options.all(inputs), connection },
    ({ connection, json, own }) => Effect.flatMap(connect(connection), (api) => run(api, { ...own, json }))
  )
