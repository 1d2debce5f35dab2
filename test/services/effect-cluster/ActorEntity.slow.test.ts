/** Actors as entities of Effect's cluster package, as the senders of requests see them. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import * as ActorEntity from "synod/durable/ActorEntity"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { start } from "./clusterRunner.js"

const add = { payload: { by: Schema.Int }, success: Schema.Int }
const Account = Entity.make("Account", [
  Rpc.make("Add", { ...add, error: Schema.String }),
  Rpc.make("Store", add).annotate(Persisted, true),
  Rpc.make("Note", { payload: { text: Schema.String } }),
  Rpc.make("Wait"),
  Rpc.make("Notes", { success: Schema.Array(Schema.String) })
])

const Slow = Entity.make("Slow", [Rpc.make("Store", add).annotate(Persisted, true)])

class Add extends Actor.Request("Add", { ...add, failure: Schema.String }) {}
class Store extends Actor.Request("Store", add) {}
class Note extends Actor.Message("Note", { text: Schema.String }) {}
class Wait extends Actor.Request("Wait", { success: Schema.Void }) {}
class Notes extends Actor.Request("Notes", { success: Schema.Array(Schema.String) }) {}

/** The operations of one account during the test, by all its actors. */
const account = (log: Array<string>) =>
  Actor.make("account", {
    messages: [Add, Store, Note, Wait, Notes],
    initial: () =>
      Effect.map(Entity.CurrentAddress, ({ entityId }) => {
        log.push(`start ${entityId}`)
        return { total: 0, notes: [] as ReadonlyArray<string> }
      }),
    stopping: ({ total }) => Effect.sync(() => void log.push(`stop ${total}`))
  }).on({
    Add: (state, { by }) => {
      if (by === 0) return Effect.fail("nothing to add")
      if (by < 0) throw new Error("a bug")
      return Actor.reply(state.total + by, { ...state, total: state.total + by })
    },
    Store: (state, { by }) => {
      log.push(`store ${by}`)
      if (by < 0) throw new Error("a bug")
      return Actor.reply(by, state)
    },
    Note: (state, { text }) => ({ ...state, notes: [...state.notes, text] }),
    Wait: () =>
      Actor.interruptible(Effect.onInterrupt(Effect.never, () => Effect.sync(() => void log.push("interrupted")))),
    Notes: (state) => Actor.reply(state.notes, state)
  })

const client = Effect.map(Account.client, (make) => make("one"))
type Client = Effect.Success<typeof client>

const story = (
  says: string,
  tell: (one: Client, log: Array<string>) => Effect.Effect<unknown, unknown, Scope.Scope>,
  options?: ActorEntity.Options
) =>
  it.effect(says, () => {
    const log: Array<string> = []
    const application = ActorEntity.layer(Account, account(log), options).pipe(Layer.provide(ActorSystem.layerLocal()))
    return quiet(going(
      Effect.gen(function*() {
        const runner = yield* start(soleConsensus(), 1, application)
        const one = yield* runner.run(client)
        yield* one.Notes() // messages that arrive while an entity starts have no order
        yield* tell(one, log)
      }),
      500
    ))
  })

const defectOf = (exit: Exit.Exit<unknown, unknown>) => Exit.isFailure(exit) && String(Cause.squash(exit.cause))

describe("ActorEntity", () => {
  story(
    "answers requests in their order, with the state of the actor and its declared failures",
    (one, log) =>
      Effect.gen(function*() {
        const totals = yield* Effect.all([1, 2, 3].map((by) => one.Add({ by })), { concurrency: "unbounded" })
        expect(totals).toEqual([1, 3, 6])
        expect(yield* Effect.flip(one.Add({ by: 0 }))).toBe("nothing to add")
        yield* one.Note({ text: "a" })
        yield* one.Note({ text: "b" })
        expect(yield* one.Notes()).toEqual(["a", "b"])
        expect(log).toEqual(["start one"])
      })
  )

  story(
    "tells the sender of a crash, restarts the actor, and does not repeat the message",
    (one, log) =>
      Effect.gen(function*() {
        const exits = yield* Effect.all([5, -1, 7].map((by) => Effect.exit(one.Add({ by }))), {
          concurrency: "unbounded"
        })
        expect(exits.map((exit) => Exit.isSuccess(exit) ? exit.value : "crash")).toEqual([5, "crash", 7])
        expect(defectOf(exits[1]!)).toContain("a bug")
        expect(defectOf(yield* Effect.exit(one.Store({ by: -1 })))).toContain("a bug")
        yield* Effect.sleep("5 seconds")
        expect(log).toEqual(["start one", "start one", "store -1", "start one"])
      })
  )

  story("starts another actor after the supervision has ended one", (one, log) =>
    Effect.gen(function*() {
      expect(defectOf(yield* Effect.exit(one.Add({ by: -1 })))).toContain("a bug")
      expect(yield* one.Add({ by: 2 })).toBe(2)
      expect(log.filter((entry) => entry.startsWith("start"))).toHaveLength(2)
    }), { supervision: Supervision.stop })

  story("stops an idle actor, and starts it again with the next request", (one, log) =>
    Effect.gen(function*() {
      yield* one.Add({ by: 3 })
      yield* Effect.sleep("20 seconds")
      expect(log).toEqual(["start one", "stop 3"])
      expect(yield* one.Add({ by: 4 })).toBe(4)
    }), { maxIdleTime: "5 seconds" })

  story(
    "refuses what exceeds the mailbox, stores what is persisted, and forgets interrupted requests",
    (one, log) =>
      Effect.gen(function*() {
        const [running, waiting] = [yield* Effect.forkChild(one.Wait()), yield* Effect.forkChild(one.Add({ by: 1 }))]
        yield* Effect.sleep("1 second")
        expect(yield* Effect.flip(one.Notes())).toMatchObject({ _tag: "MailboxFull" })
        const stored = yield* Effect.forkChild(one.Store({ by: 8 }))
        yield* Effect.sleep("5 seconds")
        expect(log).toEqual(["start one"])
        yield* Fiber.interrupt(waiting)
        yield* Fiber.interrupt(running)
        expect(yield* Fiber.join(stored)).toBe(8)
        expect(log).toEqual(["start one", "interrupted", "store 8"])
        expect(yield* one.Add({ by: 1 })).toBe(1)
      }),
    { mailboxCapacity: 2 }
  )

  it.effect("passes a persisted request to another runner if the first one could not finish it", () => {
    const shared = soleConsensus()
    const ports: Array<number> = []
    const on = (port: number) =>
      Actor.make("slow", { messages: [Store], initial: () => 0 }).on({
        Store: (state, { by }) =>
          Effect.suspend(() => ports.push(port) === 1 ? Effect.never : Effect.succeed(Actor.reply(by, state)))
      })
    const runner = (port: number) =>
      start(shared, port, ActorEntity.layer(Slow, on(port)).pipe(Layer.provide(ActorSystem.layerLocal())))
    return quiet(going(
      Effect.gen(function*() {
        const runners = [yield* runner(1), yield* runner(2)]
        yield* Effect.sleep("5 seconds")
        const ask = Effect.flatMap(Slow.client, (make) => make("one").Store({ by: 7 }))
        const answers = yield* Effect.forEach(runners, ({ run }) => Effect.forkChild(run(ask)))
        yield* Effect.repeat(Effect.sleep("1 second"), { until: () => ports.length > 0 })
        const [first] = ports
        yield* Effect.forkDetach(runners[first! - 1]!.leave)
        expect(yield* Fiber.join(answers[2 - first!]!)).toBe(7)
        expect(new Set(ports)).toEqual(new Set([1, 2]))
      }),
      500
    ))
  })
})
