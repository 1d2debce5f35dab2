/** A migration of a state on disk. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as fs from "node:fs"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import * as DiskState from "synod/services/DiskState"
import * as Raft from "synod/services/Raft"
import type { Replica } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../../../../storage/support.js"
import { quiet } from "../../../support.js"

type Data = typeof DiskMap.engine extends DiskState.Engine<infer T> ? T : never

const adding = (factor: number) => ({
  engine: DiskMap.engine,
  command: Schema.Int,
  result: Schema.Void,
  apply: (map: Data, by: number) => map.set("sum", String(Number(map.get("sum") ?? 0) + factor * by))
})

class Euros extends DiskState.Tag<Euros>()("Account", adding(1)) {}

const inCents = (after: (map: Data) => void = () => {}) =>
  DiskState.Tag<Euros>()("Account", {
    ...adding(100),
    version: 2,
    migration: {
      from: adding(1),
      state: (map) => {
        for (const [key, value] of Array.from(map.entries())) map.set(key, String(100 * Number(value)))
        return after(map)
      }
    }
  })

const at = <A, E>(
  directory: string,
  { layer }: Pick<typeof Euros, "layer">,
  act: (replica: Replica<Data, number, void>) => Effect.Effect<A, E>
) =>
  quiet(Effect.provide(
    Effect.flatMap(Euros, act),
    layer.pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"], electionTimeout: 50, heartbeatInterval: 10 })),
      Layer.provide([Storage.layerFile({ directory, segmentBytes: 65_536 }), Network.layerMemory()])
    )
  ))

const sumOf = (replica: Replica<Data, number, void>) => replica.read((map) => map.get("sum"))

it.live("a migration on disk changes the data once, also after a crash, and not at all if it fails", () =>
  Effect.gen(function*() {
    const [folder, crashed] = [yield* temporary, yield* temporary]
    yield* at(folder, Euros, (replica) => replica.propose(7))
    const failing = inCents(() => {
      throw new Error("no such account")
    })
    yield* at(folder, failing, (replica) =>
      Effect.gen(function*() {
        yield* replica.propose(1)
        const refused = yield* Effect.flip(replica.read((map) => map.get("sum"), { timeout: 100 }))
        expect(refused.message).toContain("no such account")
      }))
    expect(yield* at(folder, Euros, sumOf)).toBe("8")
    yield* at(folder, inCents(), (replica) =>
      Effect.gen(function*() {
        yield* replica.propose(1)
        fs.cpSync(folder, crashed, { recursive: true })
      }))
    for (const directory of [folder, crashed]) expect(yield* at(directory, inCents(), sumOf)).toBe("900")
  }))

it.live("a migration on disk fails if it returns before it has finished", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    yield* at(folder, Euros, (replica) => replica.propose(7))
    const late = (map: Data) => map.set("sum", "0")
    for (const after of [(map: Data) => Promise.resolve(map).then(late), (map: Data) => Effect.sync(() => late(map))]) {
      yield* at(folder, inCents(after), (replica) =>
        Effect.gen(function*() {
          yield* replica.propose(1)
          const refused = yield* Effect.flip(replica.read((map) => map.get("sum"), { timeout: 100 }))
          expect(refused.message).toContain("before it returns")
        }))
    }
    expect(yield* at(folder, Euros, sumOf)).toBe("9")
  }))
