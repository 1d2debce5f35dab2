/** A node that is started with the other kind of store than its data or its cluster have. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as fs from "node:fs"
import * as Network from "synod/network/Network"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { inspect } from "synod/services/key-value/internal/inspection"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../../../../storage/support.js"
import { id, quiet } from "../../../support.js"

const stores = { "in memory": "memory", "in pages": "memory", "on disk": "disk" } as const
type Kind = keyof typeof stores

const member = (kind: Kind, directory: string, network: Context.Context<Network.Network>, node = "a") =>
  Layer.build((kind === "on disk" ? DiskKeyValue.layer : KeyValue.layer).pipe(
    Layer.provide(Raft.layer({
      node,
      nodes: ["a"],
      cluster: "test",
      joins: node !== "a",
      snapshotEvery: 2,
      timeout: "2 minutes",
      ...(kind === "in pages" && { pagedImageBytes: 1_024 })
    })),
    Layer.provide([Storage.layerFile({ directory, segmentBytes: 65_536 }), Layer.succeedContext(network)])
  )).pipe(Effect.map((context) => Context.get(context, KeyValue.KeyValue)))

const filled = (kind: Kind) =>
  Effect.gen(function*() {
    const [directory, network] = [yield* temporary, yield* Layer.build(Network.layerMemory())]
    yield* Effect.scoped(Effect.gen(function*() {
      const store = yield* member(kind, directory, network)
      for (let i = 0; i < 8; i++) yield* store.put(`k${i}`, "value".padEnd(2_000))
    }))
    const check = inspect({ directory, cluster: "test", node: "a" })
    return { check, directory, network, states: `${directory}/journal-key-value/state` }
  })

describe.each(["in memory", "in pages", "on disk"] as const)("a state %s", (kind) => {
  const other = kind === "on disk" ? "in memory" : "on disk"

  it.live("refuses a start with the other store, names the option, and keeps its files", () =>
    quiet(Effect.gen(function*() {
      const { check, directory, network, states } = yield* filled(kind)
      const names = () => fs.readdirSync(`${directory}/journal-key-value`).filter((name) => /state|pack/.test(name))
      const before = names()
      const refusal = yield* Effect.flip(Effect.scoped(member(other, directory, network)))
      assert.include(refusal.message, `--store ${stores[kind]}`)
      assert.deepEqual(names(), before)
      fs.mkdirSync(states, { recursive: true }) // as release 0.2.0 leaves it
      assert.strictEqual((yield* check).store, stores[kind])
    })))

  it.live("is not received by a joiner with the other store, which says why", () =>
    quiet(Effect.gen(function*() {
      const { directory, network } = yield* filled(kind)
      const first = yield* member(kind, directory, network)
      const { replica } = yield* member(other, yield* temporary, network, "b")
      yield* first.replica.changeMembership([{ _tag: "AddLearner", id: id("b") }])
      const { incarnation, problem, repair } = yield* Effect.repeat(Effect.delay(replica.status, 20), {
        until: ({ catchUp, incarnation }) => catchUp?.problem !== undefined || incarnation > 1
      })
      assert.match(problem ?? "", new RegExp(`cannot receive the state of a.*--store ${stores[kind]}`))
      assert.deepEqual([incarnation, repair], [1, undefined])
    })))
})

it.live("a missing state on disk is named by the check and by a start, which creates none", () =>
  quiet(Effect.gen(function*() {
    const { check, directory, network, states } = yield* filled("on disk")
    fs.rmSync(states, { recursive: true })
    assert.include(yield* Effect.flip(check), "the state that the latest snapshot names is missing")
    assert.include((yield* Effect.flip(Effect.scoped(member("on disk", directory, network)))).message, "backup")
    assert.isFalse(fs.existsSync(states))
  })))
