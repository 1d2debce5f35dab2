/** Tests members that restart under the same name with an empty disk. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { going, id } from "../support.js"

const abc = ["a", "b", "c"]

/** Three members with a disk each, on one network. `start` gives a node a blank disk. */
const cluster = (algorithm: typeof Raft.layer | typeof MultiPaxos.layer) =>
  Effect.gen(function*() {
    const network = yield* Layer.build(
      Layer.provide(FaultInjection.layer(), Network.layerMemory({ serialise: true }))
    )
    const faults = Context.get(network, FaultInjection.FaultInjection)
    let seed = 0
    const start = (node: string) =>
      Effect.gen(function*() {
        const scope = yield* Scope.make()
        yield* Effect.addFinalizer(() => Scope.close(scope, Exit.void))
        const built = yield* Layer.buildWithScope(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(algorithm({ node, nodes: abc, seed: ++seed })),
            Layer.provide(Storage.layerMemory),
            Layer.provide(Layer.succeedContext(network))
          ),
          scope
        )
        return { ...Context.get(built, KeyValue.KeyValue), stop: Scope.close(scope, Exit.void) }
      })
    const [a, b, c] = yield* Effect.forEach(abc, start)
    return { a: a!, b: b!, c: c!, start, faults }
  })

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "a blank disk: %s",
  (_, algorithm) => {
    it.scoped("belongs to no quorum before the cluster admits it, so no acknowledged command is lost", () =>
      going(Effect.gen(function*() {
        const { a, b, c, faults, start } = yield* cluster(algorithm)
        yield* a.put("x", "1")
        yield* faults.partition(Grudge.components(abc.slice(0, 2).map(id), [id("c")]))
        yield* a.put("x", "2") // c misses it
        yield* b.stop
        yield* faults.partition(Grudge.components([id("a")], [id("b"), id("c")]))
        const again = yield* start("b")
        for (const store of [again, c]) {
          expect(yield* Effect.either(store.get("x", { timeout: "2 seconds" }))).toMatchObject({
            left: { _tag: "Unavailable" }
          })
        }
        yield* faults.heal
        expect(yield* again.get("x")).toEqual(Option.some("2"))
      })))

    it.scoped("is admitted by the remaining members, receives the whole log, and then counts again", () =>
      going(Effect.gen(function*() {
        const { a, b, c, start } = yield* cluster(algorithm)
        for (let i = 0; i < 20; i++) yield* a.put(`key ${i}`, String(i))
        yield* b.stop
        const again = yield* start("b")
        yield* Effect.iterate(false, {
          while: (isBack) => !isBack,
          body: () =>
            Effect.zipRight(
              Effect.sleep(50),
              Effect.map(
                again.replica.status,
                ({ applied, members }) => applied > 20 && members.filter(({ role }) => role === "voter").length === 3
              )
            )
        })
        expect(yield* again.get("key 7")).toEqual(Option.some("7"))
        yield* a.stop
        yield* c.put("x", "1")
        expect(yield* again.get("x")).toEqual(Option.some("1"))
      })))
  }
)
