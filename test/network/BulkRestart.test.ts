/** Nodes that restart while `BulkFrames` are sent, with a clock that was set back. */
import { expect, it } from "@effect/vitest"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import * as BulkFrames from "synod/network/BulkFrames"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as OldClock from "../old/Clock.js"
import * as OldEffect from "../old/Effect.js"
import { going } from "../virtualTime.js"

/** Its time of day is the same at each start; durations are measured as usual. */
const setBack = (clock: Clock.Clock): Clock.Clock => ({
  ...OldClock.make(),
  currentTimeMillis: Effect.succeed(1_000),
  unsafeCurrentTimeMillis: () => 1_000,
  currentTimeNanos: clock.currentTimeNanos,
  unsafeCurrentTimeNanos: () => clock.unsafeCurrentTimeNanos(),
  sleep: (duration) => clock.sleep(duration)
})

it.effect("frames of a restarted node are accepted, even if its clock shows the time of its last start", () =>
  going(Effect.gen(function*() {
    const network = yield* Layer.build(Network.layerMemory())
    const [a, b] = [NodeId.make("a"), NodeId.make("b")]
    const taken: Array<string> = []
    const join = (node: NodeId.NodeId) =>
      BulkFrames.join({
        node,
        header: Codec.fromSchema(Schema.String),
        receive: (_, text) => Effect.sync(() => void taken.push(text))
      }).pipe(Effect.provide(network))
    yield* join(b)
    const lifetime = (texts: ReadonlyArray<string>) =>
      Effect.scoped(Effect.gen(function*() {
        const bulk = yield* OldEffect.clockWith((clock) => OldEffect.withClock(join(a), setBack(clock)))
        for (const text of texts) yield* bulk.send(b, text, new Uint8Array(1))
        yield* bulk.flush(b)
      }))
    yield* lifetime(["one", "two"])
    yield* lifetime(["three", "four", "five"])
    expect(taken).toEqual(["one", "two", "three", "four", "five"])
  })))
