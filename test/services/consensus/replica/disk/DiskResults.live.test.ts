/** The results of a machine on disk. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import * as DiskState from "synod/services/DiskState"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../../../../storage/support.js"

class Names extends DiskState.Tag<Names>()("Names", {
  engine: DiskMap.engine,
  command: Schema.String,
  result: Schema.NonEmptyString,
  apply: (names, name) => {
    names.set(name, name === "nobody" ? "" : "known")
    return names.get(name.toLowerCase())!
  }
}) {}

it.live("a result that does not satisfy its Schema undoes its command, and the node goes on", () =>
  Effect.gen(function*() {
    const node = Names.layer.pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
      Layer.provide([Storage.layerFile({ directory: yield* temporary }), Network.layerMemory()])
    )
    yield* Effect.gen(function*() {
      const names = yield* Names
      const failure = yield* Effect.flip(Effect.sandbox(names.propose("Ada")))
      expect(String(failure)).toContain("a result that the Schema of results cannot encode")
      expect(String(yield* Effect.flip(Effect.sandbox(names.propose("nobody"))))).toContain("not a NonEmptyString")
      expect(yield* names.propose("alan")).toBe("known")
      expect(yield* names.read((data) => [...data.entries()])).toEqual([["alan", "known"]])
    }).pipe(Effect.provide(node))
  }))
