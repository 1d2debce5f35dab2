/**
 * Released histories replay forever. A library upgrade has broken that elsewhere: github.com/temporalio/sdk-typescript/issues/1582
 *
 * The folder `histories` has archives of stores with open executions, by version and edition. The first test writes such an
 * archive of the present code to `build/histories`. Copy it there at a release, and never change the earlier ones.
 */
import { Cause, Effect, Option } from "effect"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { brotliCompressSync, brotliDecompressSync } from "node:zlib"
import { ActorArchive, ActorStore, DurableActor, DurableActors } from "synod"
import { edition } from "synod/durable/workflows/internal/effectWorkflows"
import { Execution } from "synod/durable/workflows/internal/execution/declaration"
import { expect, it } from "vitest"
import { ask } from "../actors/bank.js"
import { together } from "../actors/stage.js"
import { imported } from "../actors/stores/archives.js"
import { all } from "../actors/worker.js"
import { Add, Fragile, layersOf, Leg, Till, Trip } from "./histories.js"
import { finish, interrupt, resume, signal, start, story } from "./office.js"

const [stored, written] = ["histories/", "../../../build/histories/"].map((path) => new URL(path, import.meta.url))
const suffix = `effect${edition}.actors.br`
const options = { actors: [Till], handoverTimeout: 200 }

function* continues({ host, log }) {
  const b = yield* host("b", layersOf(log, false), options)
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
  // the keys of the calls that were cut off are still recognized
  expect(yield* b.run(together(["fare", "refund"], (id) => ask(Till, id, new Add({ amount: 0 }))))).toEqual([5, 5])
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
  writeFileSync(new URL(suffix, written), brotliCompressSync(Buffer.concat(pieces)))
  yield* office.restore
  yield* continues(office)
}, { crashes: true })

const load = (file, store) => imported(store, brotliDecompressSync(readFileSync(new URL(file, stored))))

const files = readdirSync(stored)

/** Admission does not recognize the edition of these archives, which are older than the release of 0.5.0. */
const withoutEdition = /^0\.5\.0-effect/

it("this edition has a stored archive", () => expect(files.filter((file) => file.endsWith(suffix))).not.toEqual([]))

for (const file of files) {
  if (file.endsWith(suffix)) {
    story(`the executions of ${file} continue, and repeat no recorded work`, function*(office) {
      yield* load(file, office.store)
      yield* continues(office)
    }, { crashes: true })
  } else if (!withoutEdition.test(file)) {
    story(`a host of this edition is refused on ${file}`, function*({ host, log, store }) {
      yield* load(file, store)
      const started = Effect.flatMap(host("b", layersOf(log, false), options), (b) => b.run(DurableActors.ready))
      const cause = yield* Effect.flip(Effect.sandbox(started))
      expect([Cause.pretty(cause), log]).toEqual([expect.stringContaining("The store retains the execution"), []])
    }, { crashes: true })
  } else {
    story(`the executions of ${file} are blocked in this edition, with the cause`, function*({ host, log, store }) {
      yield* load(file, store)
      const b = yield* host("b", layersOf(log, false), options)
      const stateOf = (id) => Effect.flatMap(DurableActor.ref(Execution, id), DurableActor.stateJson)
      const states = yield* b.run(
        Effect.delay(Effect.flatMap(all(DurableActors.ids(Execution)), (ids) => together(ids, stateOf)), 1_000)
      )
      // one that has no job runs nothing until it is woken
      const woken = states.map((json) => JSON.parse(Option.getOrThrow(json))).filter(({ job }) => job !== 0)
      expect(woken.length).toBeGreaterThanOrEqual(2)
      for (const state of woken) {
        expect(state).toMatchObject({ status: "blocked", detail: expect.stringContaining("has started on Effect") })
      }
      expect(log).toEqual([])
    })
  }
}
