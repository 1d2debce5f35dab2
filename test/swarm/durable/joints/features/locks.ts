/** The judges of the rows that transactions store. They read the store itself, because a forgotten row need not disturb any call. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import {
  lockRow,
  notePrefixes,
  reserveKey,
  transactionMark
} from "../../../../../src/durable/actors/internal/rows/transactions.js"
import { rowsOf } from "../../../../../src/durable/actors/internal/stores/listings.js"
import { decisions } from "../../SharedStore.js"
import type { Run } from "../Feature.js"
import { type Action, type Step, wait } from "../Plan.js"
import { caller } from "../setting.js"

const storedKeys = Effect.gen(function*() {
  const { env: { store } } = yield* DurableActors
  const notes = yield* Stream.runCollect(rowsOf(store, "counters"))
  const reserves = yield* Stream.runCollect(rowsOf(store, "actors", reserveKey("").slice(0, -1)))
  return [...[...notes].filter(([, key]) => key.startsWith(transactionMark)), ...reserves].map(([, key]) => key)
})

/** Names a note or a reserve that the store still has. */
export const leftoverOf = ({ fleet }: Run): Effect.Effect<string | undefined> =>
  Effect.map(
    fleet.at(caller, () =>
      Effect.match(storedKeys, {
        onFailure: ({ message }) => message,
        onSuccess: ([key]) => key && `the store has the row ${key}`
      })),
    Option.getOrElse(() => "the caller is down")
  )

/** Call it while the shared store is full. It waits until the stored locks and remainders have ended. */
export const outlastLocks = ({ design: { actors, tempo }, fleet, stage }: Run): Effect.Effect<void> =>
  Effect.gen(function*() {
    const locks = () =>
      fleet.store!.rowsOf("counters").filter(([key]) =>
        key.startsWith(notePrefixes.Lock) || key.startsWith(notePrefixes.Remainder)
      )
        .map(([key, value]) => `${key} of the attempt ${lockRow.decode(value).id}`)
    // each further part may wait and then run for `transactionTimeout`, and a host may have to be replaced
    const deadline = stage.now() + 2 * (actors.length - 1) * stage.setting.options.transactionTimeout! + 30 * tempo
    let left = locks()
    if (left.length > 0) stage.count("a full store meets a lock")
    while (left.length > 0) {
      if (stage.now() > deadline) return stage.violation("a full store holds no lock", left.join(", "))
      yield* Effect.sleep(tempo >> 1)
      left = locks().filter((lock) => left.includes(lock))
    }
  })

/**
 * Waits until the batch that decides a transaction is on its way, or its verdict is. Returns a recent step of any host, which may
 * have the coordinator, a locked actor or the last one.
 */
export const nextDecision = (
  { fleet: { store }, history, stage }: Run,
  millis: number
): Effect.Effect<Step | undefined> =>
  Effect.gen(function*() {
    if (store === undefined) return undefined
    const wanted = stage.draws.pick(["sent", "judged"])
    const decision = Effect.callback<void>((resume) => {
      store.onDecision = (moment) => moment === wanted && stage.after(0, () => resume(Effect.void))
    })
    if (Option.isSome(yield* Effect.timeoutOption(decision, millis))) stage.count("a disturbance meets a decision")
    store.onDecision = undefined
    const steps = stage.setting.hosts.flatMap((host) =>
      history.steps.findLast(({ process }) => process.name === host) ?? []
    )
    return stage.draws.shuffled(steps)[0]
  })

const replacedVoter = "the host of a voter is replaced"

/**
 * Returns an action for all parts of one transaction. A part that follows a vote of another host replaces that host, and then takes
 * almost all of its time. So the voter's next owner can take a step before the decision, which only the vote's epoch prevents.
 */
export const replacingVoter = ({ clients, fleet, script, stage }: Run) => {
  const slowly = wait(Math.floor(0.9 * stage.setting.options.transactionTimeout!))
  let previous: Step | undefined
  let voter: string | undefined
  const action: Action = {
    text: "replace the host of the previous part",
    perform: (context) => {
      const earlier = previous
      previous = context.step
      if (voter !== undefined || earlier === undefined || earlier.process === context.step.process) return undefined
      voter = earlier.plan.actor
      stage.after(0, () => {
        if (fleet.cluster.machine(earlier.process.name).status !== "running") return
        stage.count(replacedVoter)
        fleet.kill(earlier.process, 1)
      })
      return slowly.perform(context)
    }
  }
  /** Calls the voter as soon as its host has gone, unless the transaction ends without that. */
  const callVoter = (hasEnded: () => boolean) =>
    Effect.gen(function*() {
      const isOpen = () => voter === undefined && !hasEnded()
      while (isOpen()) yield* Effect.sleep(stage.setting.tempo >> 4)
      if (voter !== undefined) yield* clients.call(script.plain(voter, "ask"))
    })
  return { action, callVoter }
}

export const rareEvents = [
  "a full store meets a lock",
  "a disturbance meets a decision",
  replacedVoter,
  ...Object.values(decisions)
]
