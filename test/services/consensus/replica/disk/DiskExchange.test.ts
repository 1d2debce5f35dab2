/** The copy of a state on disk, piece by piece. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import * as NodeId from "synod/core/NodeId"
import { DiskExchange } from "synod/services/consensus/internal/replica/disk/exchange"
import type { PieceWanted } from "synod/services/consensus/internal/replica/disk/messages"

const [member, newcomer] = [NodeId.make("member"), NodeId.make("newcomer")]

it.effect("a newcomer requests one piece ahead of the one that it writes, and repeats a lost request", () =>
  Effect.gen(function*() {
    const events: Array<string> = []
    const sender = new DiskExchange(() => ({ copy: () => [0, 1, 2].map((n) => Uint8Array.of(n)).values() }))
    const receiver = new DiskExchange(() => undefined)
    sender.links = () => ({ send: (_, message) => void receiver.received(member, message) })
    receiver.links = () => ({
      send: (_, wanted: PieceWanted) => {
        const event = `request ${wanted.piece}`
        const isLost = wanted.piece === 2 && !events.includes(event)
        events.push(event)
        if (!isLost) sender.received(newcomer, wanted)
      }
    })
    const copy = yield* Effect.forkChild(
      receiver.fetch(member, 3, ([n]) => Effect.sync(() => events.push(`write ${n}`)))
    )
    yield* TestClock.adjust("2 seconds")
    yield* Fiber.join(copy)
    sender.forget()
    expect(events.join(", ")).toBe("request 0, request 1, write 0, request 2, write 1, request 2, request 3, write 2")
  }))
