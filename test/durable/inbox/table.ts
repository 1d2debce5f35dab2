/** The swarm's table of the inbox, for single tests. Its statements take time, and may fail before or after their effect. */
import { Effect, Random } from "effect"
import { Messages } from "../../swarm/durable/inbox/Messages.js"

/** `latency` is the longest time in milliseconds for each way of a statement without a fault. */
export const makeTable = (latency = 21, now = () => 0) => {
  const messages = new Messages(now)
  const faults = { rate: 0 }

  const delay = Effect.flatMap(
    Random.next,
    (chance) => Effect.sleep(chance < faults.rate ? 3_000 : 1 + (latency - 1) * chance)
  )
  const mayFail = Effect.flatMap(
    Random.next,
    (chance) => chance < faults.rate ? Effect.fail(new Error("the connection is lost")) : Effect.void
  )
  const leg = Effect.andThen(delay, mayFail)
  const statement = (run) => Effect.tap(Effect.andThen(leg, Effect.sync(run)), leg)

  const add = (...bodies) => {
    const transaction = messages.begin()
    for (const body of bodies) transaction.insert(body)
    transaction.commit()
  }

  return {
    add,
    begin: () => messages.begin(),
    faults,
    get rejected() {
      return messages.rejected
    },
    reset: () => messages.reset(),
    size: () => messages.waiting.length,
    table: messages.tableOn(statement)
  }
}
