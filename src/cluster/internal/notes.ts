/** Small values that a node keeps in its folder. Each is JSON in the checkpoint of a journal of its own. */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import type { OpenError } from "../../storage/StorageError.js"
import { explain } from "./folder.js"
import { type Foundation, refusal } from "./foundation.js"
import { explainRefusal } from "./refusals.js"
import type { InvalidSettings } from "./settings/settings.js"

const open = ({ plan, storage }: Foundation, journal: string) =>
  storage.open({ node: NodeId.make(plan.id), cluster: `${plan.cluster}/${journal}`, journal })

/** Returns `undefined` if nothing was stored. A value of another shape refuses the start with `ifUnreadable`. */
export const load = <A, I>(
  node: Foundation,
  journal: string,
  schema: Schema.Codec<A, I>,
  ifUnreadable: string
): Effect.Effect<A | undefined, InvalidSettings | OpenError> =>
  Effect.gen(function*() {
    const { recovered: { checkpoint } } = yield* Effect.mapError(open(node, journal), (error) => {
      const remedy = explain(node.plan, error)
      return remedy === undefined ? error : refusal(remedy)
    })
    if (checkpoint === undefined) return undefined
    const text = new TextDecoder().decode(checkpoint)
    return yield* Effect.mapError(
      Schema.decodeUnknownEffect(Schema.fromJsonString(schema))(text),
      () => refusal(ifUnreadable)
    )
  }).pipe(Effect.scoped, Effect.mapError(explainRefusal(node.plan)))

export interface Writer {
  /** Stores the present value in the background, unless the folder has it. */
  readonly request: () => void
  /** Why the last write has failed, if it has. The next request repeats it. */
  readonly failure: () => string | undefined
}

/** `value` must return what the folder has when this is called. */
export const writerOf = (
  node: Foundation,
  journal: string,
  value: () => unknown
): Effect.Effect<Writer, never, Scope.Scope> =>
  Effect.gen(function*() {
    let saved = JSON.stringify(value())
    let failure: string | undefined
    const requests = yield* Microtask.queue<void>({ capacity: 1, strategy: "sliding" })
    const save = Effect.suspend(() => {
      const text = JSON.stringify(value())
      if (text === saved && failure === undefined) return Effect.void
      const write = Effect.flatMap(
        open(node, journal),
        ({ checkpoint }) => checkpoint(new TextEncoder().encode(text), 0)
      )
      return Effect.match(Effect.scoped(write), {
        onFailure: ({ message }) => void (failure = message),
        onSuccess: () => void ([saved, failure] = [text, undefined])
      })
    })
    const saving = Microtask.forever(Effect.andThen(Queue.take(requests), Effect.uninterruptible(save)))
    yield* Microtask.forkScoped(saving)
    return { request: () => void Queue.offerUnsafe(requests, undefined), failure: () => failure }
  })
