/** Signals whose workflows never start. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/TestClock"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { sole } from "synod/services/consensus/internal/replica/soleReplica"
import { messagesMachine } from "synod/services/effect-cluster/internal/codecs"
import * as Proposals from "synod/services/effect-cluster/internal/proposals"
import { logged } from "../../network/logged.js"

const machine = messagesMachine("messages")
const day = 1_440

it.scoped("law: signals stay for a week, and then give way to new ones with a warning", () =>
  Effect.gen(function*() {
    const local = sole(machine)
    const replica = {
      ...local,
      status: Effect.succeed({}),
      propose: (command) => Effect.async((resume) => local.unsafePropose(command, resume))
    } as Proposals.Messages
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
      Effect.zipRight(replica.propose({ _tag: "Tick", minute }), signal(id))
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
