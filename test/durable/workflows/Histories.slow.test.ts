/**
 * Released histories replay forever. A library upgrade has broken that elsewhere: github.com/temporalio/sdk-typescript/issues/1582
 *
 * The folder `histories` has archives of stores with open executions, by the versions of Synod and of Effect. The first test writes such an
 * archive of the present code to `build/histories`. Copy it there at a release, and never change the earlier ones.
 */
import { Effect } from "effect"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { brotliCompressSync, brotliDecompressSync } from "node:zlib"
import { ActorArchive, ActorStore } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { ask } from "../actors/bank.js"
import { together } from "../actors/stage.js"
import { imported } from "../actors/stores/archives.js"
import { all } from "../actors/worker.js"
import { Add, Fragile, layersOf, Leg, Till, Trip } from "./histories.js"
import { finish, interrupt, resume, signal, start, story } from "./office.js"

const [stored, written] = ["histories/", "../../../build/histories/"].map((path) => new URL(path, import.meta.url))
const options = { actors: [Till], handoverTimeout: 200 }

const add = (id, amount) => ask(Till, id, new Add({ amount }))

/** Synod 0.9.0 and earlier have made the keys of calls in another way. An operator undoes those that were cut off. */
function* releaseFormerCalls(node, log) {
  const { items } = yield* node.run(Effect.delay(ActorWorkflows.list({ status: "blocked" }), 8_000))
  // both activities have begun again, and got as far as their calls
  expect([items.length, log.splice(0).toSorted()]).toEqual([2, ["fare", "refund"]])
  expect(yield* node.run(together(["fare", "refund"], (id) => add(id, -5)))).toEqual([0, 0])
  yield* node.run(together(items, ({ executionId }) => ActorWorkflows.resume(Trip, executionId, { force: true })))
}

function* continues({ host, log }, hasFormerCalls = false) {
  const b = yield* host("b", layersOf(log, false), options)
  if (hasFormerCalls) yield* releaseFormerCalls(b, log)
  yield* b.run(Effect.all([
    signal("go", "back", "open", Leg),
    signal("go", "", "interrupted", Trip),
    resume("a", Fragile)
  ]))
  const expected = {
    finished: "all",
    failed: "failed: no",
    early: "in time",
    paying: "5",
    undoing: "failed: full",
    interrupted: "interrupted",
    long: "3,lost,true,y,bell,rested,leg,back,awake,last"
  }
  const results = Effect.all([together(Object.keys(expected), (id) => finish(id, Trip)), finish("a", Fragile)])
  expect(yield* b.run(Effect.timeout(results, 30_000))).toEqual([Object.values(expected), "weak"])
  expect(log.toSorted()).toEqual(["fare", "last", "refund", "weak"])
  // the calls that were cut off have taken effect once
  expect(yield* b.run(together(["fare", "refund"], (id) => add(id, 0)))).toEqual([5, 5])
}

story("executions in each kind of state continue in a copy of their store", function*(office) {
  const a = yield* office.host("a", layersOf([], true), options)
  yield* a.run(Effect.all([
    signal("go", "in time", "early", Trip),
    together(["finished", "failed", "paying", "undoing", "interrupted", "long"], (id) => start(id, Trip)),
    start("a", Fragile),
    ...["y", "x"].map((name) => Effect.delay(signal(name, name, "long", Trip), 500)),
    interrupt("interrupted", Trip),
    Effect.sleep(5_000)
  ]))
  yield* a.stop
  const pieces = yield* Effect.provideService(all(ActorArchive.exportStream), ActorStore.ActorStore, office.store)
  mkdirSync(written, { recursive: true })
  writeFileSync(new URL("effect4.actors.br", written), brotliCompressSync(Buffer.concat(pieces)))
  yield* office.restore
  yield* continues(office)
}, { crashes: true })

const load = (file, store) => imported(store, brotliDecompressSync(readFileSync(new URL(file, stored))))

for (const file of readdirSync(stored)) {
  story(`the executions of ${file} continue, and repeat no recorded work`, function*(office) {
    yield* load(file, office.store)
    yield* continues(office, /^0\.\d\./.test(file))
  }, { crashes: true })
}
