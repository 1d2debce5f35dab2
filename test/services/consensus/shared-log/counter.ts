/** A counter on a shared log in PostgreSQL, whichever process it runs in. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as LogConsensus from "synod/services/LogConsensus"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { postgres } from "./postgres.js"

/** A command is added to the total, which is the answer. */
const machine = ReplicatedStateMachine.machine("counter", {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (total, by) => [total + by, total + by]
})

export const counter = (server: Parameters<typeof postgres>[0], node: string) =>
  LogConsensus.layer({ node, cluster: "counting", application: "counter" }).pipe(
    Layer.provide(postgres(server)),
    Layer.build,
    Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine))
  )
