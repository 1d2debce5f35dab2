/** A replica of PBFT that missed checkpoints receives a large state, page by page, from replicas that may lie. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as Pbft from "synod/services/Pbft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../../scale.js"
import { going } from "../../../support.js"

const nodes = ["a", "b", "c", "d"]
const keys = Object.fromEntries(nodes.map((node) => [node, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(nodes.map((node) => [node, keys[node]!.publicKey]))

const truth = Codec.persistentMap(Codec.fromSchema(Schema.String))

/** Signs the true state, and sends another one. */
const lie: typeof truth = {
  ...truth,
  steps: (map, writer) => truth.steps(map.set("0", "a lie"), writer),
  paged: { ...truth.paged, write: (map, writer, pages) => truth.paged.write(map.set("0", "a lie"), writer, pages) }
}

/** Signs the true state, and sends unreadable data. */
const nonsense: typeof truth = {
  ...truth,
  steps: (_, writer) => [writer.raw(new Uint8Array(5_000).fill(200))],
  paged: {
    ...truth.paged,
    *write(_, writer) {
      writer.raw(new Uint8Array(5_000).fill(200))
      yield
      return []
    }
  }
}

const machineWith = (state: typeof truth) =>
  ReplicatedStateMachine.machine("map", {
    command: Schema.Struct({ key: Schema.Int, value: Schema.String }),
    result: Schema.Void,
    state,
    initial: PersistentMap.empty<string>(),
    apply: (map, { key, value }) => [map.set(String(key), value), undefined]
  })

const sources: ReadonlyArray<readonly [string, typeof truth]> = [
  ["from correct replicas", truth],
  ["although the first source lies", lie],
  ["although the first source sends nonsense", nonsense]
]

describe.each([["in pages", 2_000], ["as a whole", 1_000_000]])(
  "a replica that receives a state %s",
  (_, pagedImageBytes) => {
    it.effect.each(
      sources.filter(([, first]) => isSoak || (pagedImageBytes < 10_000 ? first !== truth : first === lie))
    )(
      "has the state of the others: %s",
      ([, first]) => {
        const lines: Array<string> = []
        const ground = Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory)
        return going(
          Effect.gen(function*() {
            const services = yield* Layer.build(ground)
            const start = (node: string, state = truth) =>
              Layer.build(
                Pbft.layer({
                  node,
                  nodes,
                  authentication: { _tag: "Ed25519", privateKey: keys[node]!.privateKey, publicKeys },
                  seed: 1,
                  snapshotEvery: 8,
                  pagedImageBytes,
                  timeout: "1 minute"
                }).pipe(Layer.provide(Layer.succeedContext(services)))
              ).pipe(
                Effect.flatMap((built) =>
                  Context.get(built, ReplicatedStateMachine.Consensus).replicate(machineWith(state))
                )
              )
            const scope = yield* Scope.make()
            const a = yield* start("a")
            yield* start("b", first) // the lying replica is asked first
            yield* start("c")
            yield* Scope.provide(start("d"), scope)
            for (let key = 0; key < 10; key++) yield* a.propose({ key, value: `early ${key}` })
            yield* Scope.close(scope, Exit.void)
            for (let key = 0; key < 60; key++) yield* a.propose({ key, value: `${key} `.repeat(50) })
            const d = yield* start("d")
            const found = yield* d.read((map) => Array.from({ length: 60 }, (_, key) => map.get(String(key))))
            assert.deepStrictEqual(found, Array.from({ length: 60 }, (_, key) => `${key} `.repeat(50)))
            assert.strictEqual(lines.some((line) => line.includes("received the state of")), pagedImageBytes < 10_000)
          }),
          25
        ).pipe(
          Effect.provide(
            Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
          )
        )
      }
    )
  }
)
