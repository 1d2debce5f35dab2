/** A release that lacks a field, and does not declare that, is refused, and loses nothing. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { isSoak } from "../../../../scale.js"
import { type Foundation, foundation } from "../../../foundations.js"
import { going, id, quiet } from "../../../support.js"

const { Int, String } = Schema

type State = Record<string, number>
type Replica = ReplicatedStateMachine.Replica<State, readonly [string, number], void>

/** A command adds to a field, if the release has it. */
const wallet = (fields: ReadonlyArray<string>, removed?: ReadonlyArray<string>) =>
  ReplicatedStateMachine.machine<State, readonly [string, number], void, unknown, readonly [string, number], void>(
    "wallet",
    {
      command: Schema.Tuple([String, Int]),
      result: Schema.Void,
      state: Schema.make(
        Schema.Struct(
          Object.fromEntries(
            fields.map((
              name
            ) => [
              name,
              Int.pipe(
                Schema.withDecodingDefaultType(Effect.succeed(0)),
                Schema.withConstructorDefault(Effect.succeed(0))
              )
            ])
          )
        ).ast
      ),
      initial: Object.fromEntries(fields.map((name) => [name, 0])),
      removed,
      apply: (state, [name, by]) => [name in state ? { ...state, [name]: state[name]! + by } : state, undefined]
    }
  )

const base = wallet(["items"])
const credit = wallet(["items", "credit"])
const hot = wallet(["items", "seen"])
const merged = wallet(["items", "credit", "seen"])

const nodes = ["a", "b", "c"]
const creditAt = (replica: Replica) => replica.read((state) => state.credit)
const problemOf = (replica: Replica) =>
  Effect.map(Effect.delay(replica.status, "5 seconds"), ({ problem }) => problem ?? "")

/** A cluster that has gone from `base` to `credit`, and has stored 500. */
const cluster = (kind: Foundation, options?: Parameters<typeof foundation>[2]) =>
  Effect.gen(function*() {
    const ground = yield* foundation(kind, nodes, options)
    const roll = (machine: typeof base) => Effect.forEach(nodes, (node) => ground.start(node, machine))
    yield* (yield* roll(base))[0]!.propose(["items", 1])
    const replicas = yield* roll(credit)
    yield* replicas[0]!.propose(["credit", 500])
    yield* Effect.forEach(replicas, creditAt)
    return { ...ground, replicas, roll }
  })

const test = <E>(name: string, body: () => Effect.Effect<void, E, Scope.Scope>) =>
  it.effect(name, () => going(quiet(body())))

describe.each(["Raft", "Multi-Paxos"] as const)("a hotfix that lacks a field, over %s", (kind) => {
  // the algorithms share this logic, so outside a soak they divide the cases between them
  const share = <A>(ofRaft: ReadonlyArray<A>, ofPaxos: ReadonlyArray<A>) =>
    isSoak ? [...ofRaft, ...ofPaxos] : kind === "Raft" ? ofRaft : ofPaxos

  for (const end of share<"stop" | "crash">(["stop"], ["crash"])) {
    test(`is refused at each start beside members that have it, and can be taken back, after a ${end}`, () =>
      Effect.gen(function*() {
        const { replicas: [, b], start, ...ground } = yield* cluster(kind)
        // a command after the snapshot that the upgrade has caused, which the disk of `a` has
        yield* Effect.andThen(Effect.delay(b!.propose(["credit", 0]), "2 seconds"), Effect.sleep(200))
        yield* ground[end]("a")
        for (let i = 0; i < 2; i++) {
          assert.match(`${yield* Effect.flip(start("a", hot))}`, /(stored|state has) credit.*keep it in the Schema/)
          yield* b!.propose(["credit", 7])
        }
        assert.strictEqual(yield* creditAt(yield* start("a", credit)), 514)
      }))
  }

  for (const count of share([1, 3], [2])) {
    for (const [name, next] of Object.entries({ credit, merged })) {
      if (!isSoak && (next === credit) !== (count === 1)) continue
      test(`loses nothing on ${count} of 3 nodes, if ${name} follows`, () =>
        Effect.gen(function*() {
          const { replicas, roll, start } = yield* cluster(kind)
          for (const node of nodes.slice(0, count)) {
            yield* Effect.flip(start(node, hot))
            if (node === "a") yield* replicas[2]!.propose(["credit", 7])
          }
          assert.deepStrictEqual(yield* Effect.forEach(yield* roll(next), creditAt), [507, 507, 507])
        }))
    }
  }

  for (const pagedImageBytes of share([Infinity], [1])) {
    test(`stops at a new member, with pagedImageBytes ${pagedImageBytes}`, () =>
      Effect.gen(function*() {
        const { roll, start } = yield* cluster(kind, { pagedImageBytes })
        const [a] = yield* roll(credit)
        const d = yield* start("d", hot)
        yield* creditAt(a!)
        yield* a!.changeMembership([{ _tag: "AddLearner", id: id("d"), promote: false }])
        assert.match(yield* problemOf(d), /state has credit/)
        assert.strictEqual(yield* creditAt(yield* start("d", credit)), 500)
      }))
  }

  test("is refused after all nodes were stopped, until it declares the removal", () =>
    Effect.gen(function*() {
      const { roll, start, stop } = yield* cluster(kind)
      yield* Effect.forEach(nodes, stop)
      for (const node of nodes) assert.include(`${yield* Effect.flip(start(node, hot))}`, `removed: ["credit"]`)
      const [a] = yield* roll(wallet(["items", "seen"], ["credit"]))
      assert.deepStrictEqual(yield* a!.read((state) => state), { items: 1, seen: 0 })
    }))

  test("stops at a node that has never had the field, and leaves the others running", () =>
    Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, nodes)
      const [first] = yield* Effect.forEach(nodes, (node) => start(node, base))
      yield* first!.propose(["items", 1])
      for (const node of ["a", "b"]) yield* creditAt(yield* start(node, credit))
      for (let i = 0; i < 2; i++) {
        assert.match(yield* problemOf(yield* start("c", hot)), /runs a release whose state has credit/)
      }
      yield* crash("a")
      yield* (yield* start("a", credit)).propose(["credit", 500])
      assert.strictEqual(yield* creditAt(yield* start("c", merged)), 500)
    }))

  test("stops at a new member that gets the log and no snapshot", () =>
    Effect.gen(function*() {
      const { start } = yield* foundation(kind, nodes)
      const [a] = yield* Effect.forEach(nodes, (node) => start(node, credit))
      yield* a!.propose(["credit", 500])
      const d = yield* start("d", hot)
      yield* a!.changeMembership([{ _tag: "AddLearner", id: id("d"), promote: false }])
      assert.match(yield* problemOf(d), /runs a release whose state has credit/)
    }))

  test("stops with an old line of `removed` beside members in which the field has returned", () =>
    Effect.gen(function*() {
      const { start } = yield* foundation(kind, nodes)
      for (const machine of [wallet(["items"], ["credit"]), credit]) {
        const replicas = yield* Effect.forEach(nodes, (node) => start(node, machine))
        yield* replicas[0]!.propose(["credit", 500])
        yield* Effect.forEach(replicas, creditAt)
      }
      const refusal = yield* Effect.flip(start("a", wallet(["items", "seen"], ["credit"])))
      assert.match(`${refusal}`, /state has credit.*once more in `removed`/)
      assert.strictEqual(yield* creditAt(yield* start("a", credit)), 500)
    }))

  test("is deployed node by node if it declares the removal", () =>
    Effect.gen(function*() {
      const { start } = yield* cluster(kind)
      for (const node of nodes) yield* (yield* start(node, wallet(["items", "seen"], ["credit"]))).propose(["items", 1])
    }))
})

describe("a hotfix that lacks a field, over a shared log", () => {
  for (const [name, next] of Object.entries({ credit, merged })) {
    test(`does not start beside a node that has it, and loses nothing if ${name} follows`, () =>
      Effect.gen(function*() {
        const { replicas, roll, start } = yield* cluster("a shared log")
        for (const node of ["a", "a", "b"]) {
          assert.match(`${yield* Effect.flip(start(node, hot))}`, /state has credit/)
        }
        yield* replicas[2]!.propose(["credit", 7])
        assert.deepStrictEqual(yield* Effect.forEach(yield* roll(next), creditAt), [507, 507, 507])
      }))
  }

  test("is refused after all nodes were stopped", () =>
    Effect.gen(function*() {
      const { roll, start, stop } = yield* cluster("a shared log")
      yield* Effect.forEach(nodes, stop)
      assert.match(`${yield* Effect.flip(start("a", hot))}`, /state has credit.*removed: \["credit"]/)
      assert.deepStrictEqual(yield* Effect.forEach(yield* roll(credit), creditAt), [500, 500, 500])
    }))
})
