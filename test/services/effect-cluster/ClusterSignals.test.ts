/** How long the storage keeps signals whose workflows never start, and primary keys. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { sole } from "synod/services/consensus/internal/replica/soleReplica"
import { messagesMachine } from "synod/services/effect-cluster/internal/codecs"
import * as Proposals from "synod/services/effect-cluster/internal/proposals"
import { logged } from "../../network/logged.js"

const machine = messagesMachine("messages")
const day = 1_440

const replicaOf = (status = {}) => {
  const local = sole(machine)
  return {
    ...local,
    status: Effect.succeed(status),
    propose: (command) => Effect.callback((resume) => local.unsafePropose(command, resume))
  } as Proposals.Messages
}

it.effect("law: a primary key stays, and new ones are refused until there is more space or a lifetime", () =>
  Effect.gen(function*() {
    const sizes = { command: { limit: 1e6 }, state: { limit: 40_000 } }
    const replica = replicaOf({ sizes })
    const order = ({ maxBytes, store }: Proposals.Proposals, number: number) =>
      Effect.gen(function*() {
        const id = String(number)
        const request = { id, key: id, heldBy: undefined, shard: "", address: "a", envelope: "{}", maxBytes }
        const origin = { parent: undefined, sender: undefined }
        const { _tag } = yield* store({ _tag: "Submit", ...request, ...origin, deliverAt: undefined })
        yield* store({ _tag: "Reply", id, reply: id, sequence: undefined, isSuspended: false, body: "", maxBytes })
        return _tag
      })
    const start = (keyMinutes?: number) => Proposals.make(replica, 1_000, keyMinutes)
    const fill = (proposals: Proposals.Proposals, from: number) =>
      Effect.gen(function*() {
        let number = from
        while ((yield* order(proposals, number)) === "Done") number++
        return number
      })

    const first = yield* start()
    const refused = yield* fill(first, 0)
    yield* replica.propose({ _tag: "Tick", minute: 400 * day })
    expect([yield* order(first, 0), yield* order(first, refused)]).toEqual(["Evicted", "TooManyKeys"])
    const state = yield* replica.read((state) => state)
    const restored = decodeSync(machine.state, encodeSync(machine.state, state))
    expect(machine.apply(restored, { _tag: "Tick", minute: 800 * day })[0].generations).toEqual(state.generations)

    sizes.state.limit *= 2
    const last = yield* fill(yield* start(), refused)
    expect(last).toBeGreaterThan(1.8 * refused)
    expect(yield* order(yield* start(400 * day), last)).toBe("TooManyKeys")
    const forgetful = yield* start(399 * day)
    expect([yield* order(forgetful, last), yield* order(forgetful, 0)]).toEqual(["Done", "Done"])
  }))

it.effect("law: signals stay for a week, and then give way to new ones with a warning", () =>
  Effect.gen(function*() {
    const replica = replicaOf()
    const { maxBytes, store } = yield* Proposals.make(replica, 10_000)
    const lines: Array<string> = []
    const signal = (id: string) => {
      const address = `Workflow/Order/${id}`
      const request = { id, address, key: `${address}/deferred/paid`, heldBy: `${address}/run/`, shard: "", maxBytes }
      const origin = { parent: undefined, sender: undefined }
      return store({ _tag: "Submit", ...request, ...origin, envelope: "x".repeat(1_000), deliverAt: undefined }).pipe(
        Effect.tap(() =>
          store({ _tag: "Reply", id, reply: id, sequence: undefined, isSuspended: false, body: "", maxBytes })
        ),
        Effect.map(({ _tag }) => _tag),
        Effect.provide(logged(lines))
      )
    }
    const signalAt = (minute: number, id: string) =>
      Effect.andThen(replica.propose({ _tag: "Tick", minute }), signal(id))
    yield* signal("old")
    yield* replica.propose({ _tag: "Upgrade", reserve: 1 })
    yield* signalAt(day - 1, "second")
    expect(yield* signalAt(8 * day - 1, "refused")).toBe("TooManySignals")
    expect(yield* signalAt(8 * day, "new")).toBe("Done")
    expect(lines).toEqual([expect.stringMatching(/2 signals.*Order\/old/)])
    yield* signalAt(20 * day, "young")
    yield* signal("last")
    const state = yield* replica.read((state) => state)
    expect(Array.from(state.early, ([, id]) => id).sort()).toEqual(["last", "young"])
    expect(decodeSync(machine.state, encodeSync(machine.state, state)).earlyDays).toEqual(state.earlyDays)
    yield* TestClock.adjust("3 minutes")
    expect(yield* replica.read(({ minute }) => minute)).toBeGreaterThan(state.minute)
  }))
