/** An actor that lists what the executions of one case have done. A restore rewinds it together with them. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"

const Lines = Schema.Array(Schema.String)

class Append extends Actor.Request("Append", { payload: { lines: Lines }, success: Lines }) {}

export const Ledger = DurableActor.make("WorkflowLedger", { messages: [Append], state: Lines, initial: () => [] }).on({
  Append: (state, { lines }) => Actor.reply(state, lines.length === 0 ? state : [...state, ...lines])
})

/** Returns the earlier lines. */
export const append = (id: string, ...lines: ReadonlyArray<string>) =>
  Effect.flatMap(
    DurableActor.ref(Ledger, id),
    (ref) => DurableActor.ask(ref, new Append({ lines }), { once: "append" })
  )
