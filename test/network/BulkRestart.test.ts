/** Nodes that restart while `BulkFrames` are sent, with a clock that was set back. */
import { expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import * as BulkFrames from "synod/network/BulkFrames"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as Clocks from "synod/time/Clocks"
import { going } from "../virtualTime.js"

/** Its time of day is the same at each start; durations are measured as usual. */
const setBack = (clock: Clock.Clock): Clock.Clock =>
  Clocks.make(() => 1_000, () => clock.monotonicTimeNanosUnsafe(), (duration) => clock.sleep(duration))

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
        const bulk = yield* Clock.clockWith((clock) => Effect.provideService(join(a), Clock.Clock, setBack(clock)))
        for (const text of texts) yield* bulk.send(b, text, new Uint8Array(1))
        yield* bulk.flush(b)
      }))
    yield* lifetime(["one", "two"])
    yield* lifetime(["three", "four", "five"])
    expect(taken).toEqual(["one", "two", "three", "four", "five"])
  })))
