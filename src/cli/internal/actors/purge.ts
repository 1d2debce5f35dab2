/** `synod actors purge` erases an actor, or an execution that is named as in the other commands. */
import * as Effect from "effect/Effect"
import type { ExecutionName } from "../../../cluster/contract/actors/executions.js"
import { actorIdOf, typeName } from "../../../durable/workflows/internal/execution/data.js"
import { BadInput } from "../../Errors.js"
import { actor, flag, remote } from "./action.js"
import type { Api } from "./connection.js"
import { resolve } from "./executions.js"
import { report } from "./report.js"
import { nameOf } from "./text.js"

interface Address {
  readonly type: string
  readonly id: string
}

export const purge = remote(
  "erase all rows of an actor, or of an ended execution, whose TYPE is its workflow and whose ID is its key",
  { ...actor, yes: flag("yes", "confirm it; a purge cannot be undone") },
  (api, { id, json, type, yes }) =>
    Effect.gen(function*() {
      const name = nameOf({ type, id })
      if (!yes) return yield* new BadInput({ message: `a purge of ${name} cannot be undone; confirm it with --yes` })
      const answer = yield* api.call("purge", yield* addressOf(api, { type, id }))
      report(json, answer, [
        answer.changed
          ? `${name} is erased.`
          : `Nothing was erased, because the store has no ${name}. Check the id, unless it was purged before.`
      ])
    })
)

/** A type of actors comes before a workflow of the same name. */
const addressOf = (api: Api, given: Address) =>
  Effect.gen(function*() {
    const { id, type } = given
    if (type === typeName) {
      // the id of the actor also names an execution that cannot be read, or does not exist
      const find = Effect.flatMap(resolve(api, { first: id, id: undefined }), (name) => actorOf(api, name))
      return yield* id.includes("/") ? Effect.orElseSucceed(find, () => given) : find
    }
    const isUnknownType = yield* Effect.match(api.call("list", { type, limit: 1 }), {
      onFailure: (error) => error._tag === "BadInput",
      onSuccess: () => false
    })
    if (!isUnknownType) return given
    return yield* Effect.catchTag(actorOf(api, { workflow: type, executionId: id }), "BadInput", (error) =>
      // unless the workflow exists, the refusal of the purge names the types
      Effect.matchEffect(api.call("executions", { workflow: type, limit: 1 }), {
        onFailure: () => Effect.succeed(given),
        onSuccess: ({ items }) => items.length === 0 ? Effect.succeed(given) : Effect.fail(error)
      }))
  })

const actorOf = (api: Api, name: ExecutionName) =>
  Effect.map(
    api.call("execution", { ...name, limit: 1 }),
    ({ executionId, workflow }): Address => ({ type: typeName, id: actorIdOf(workflow, executionId) })
  )
