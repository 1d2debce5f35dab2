/** When a member of PBFT reports a leader. */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as Pbft from "synod/services/Pbft"
import * as Storage from "synod/storage/Storage"
import { going } from "../../../support.js"

const nodes = ["a", "b", "c", "d", "e", "f", "g"]
const keys = Object.fromEntries(nodes.map((name) => [name, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(nodes.map((name) => [name, keys[name]!.publicKey]))

it.effect("a member of PBFT names a leader only while it reaches a quorum, which is more than a majority", () =>
  going(Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
    const start = (node: string) =>
      Effect.map(
        Layer.build(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(
              Pbft.layer({
                node,
                nodes,
                authentication: { _tag: "Ed25519", privateKey: keys[node]!.privateKey, publicKeys },
                seed: 1
              })
            ),
            Layer.provide(Layer.succeedContext(ground))
          )
        ),
        (built) => Context.get(built, KeyValue.KeyValue)
      )
    const { replica } = yield* start("a")
    const alone = yield* replica.status
    expect([alone.leader, alone.problem]).toEqual([
      undefined,
      `no quorum: ${nodes.slice(1).map((node) => `${node} (not connected)`).join(", ")}`
    ])
    yield* start("b")
    yield* start("c")
    yield* start("d")
    const fifth = yield* Scope.make()
    yield* Scope.provide(start("e"), fifth)
    yield* Effect.sleep("1 second")
    const five = yield* replica.status
    expect([five.leader, five.problem]).toEqual(["a", undefined])
    yield* Scope.close(fifth, Exit.void)
    const four = yield* replica.status
    expect([four.leader, four.problem]).toEqual([
      undefined,
      "no quorum: e (not connected), f (not connected), g (not connected)"
    ])
  })))
