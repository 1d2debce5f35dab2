/** A release deletes the values of a field only if it says so. Otherwise it is refused. */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { bytesOf } from "synod/network/codec/bytes"
import { digestOf } from "synod/services/consensus/internal/replica/divergence/digest"
import { nameOf } from "synod/services/consensus/internal/shared-log/name"
import * as MachineChange from "synod/services/MachineChange"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { inSoak } from "../../../../scale.js"
import { foundation } from "../../../foundations.js"
import { going, id } from "../../../support.js"

const { Array: List, Int, String, optional } = Schema

type Edits = Pick<ReplicatedStateMachine.Definition<never, never, never, never, never, never>, "removed" | "renamed">

/** A command is merged into the state. */
const cart = (fields: Schema.Struct.Fields, initial: object = {}, edits: Edits = {}) =>
  ReplicatedStateMachine.machine<object, string, void, unknown, string, void>("cart", {
    command: String,
    result: Schema.Void,
    state: Schema.make(Schema.Struct({ items: Int, ...fields }).ast),
    initial: { items: 0, ...initial },
    ...edits,
    apply: (state, json) => [{ ...state, ...JSON.parse(json) }, undefined]
  })

const [plain, withCredit, hotfix] = [cart({}), cart({ credit: optional(Int) }), cart({ note: optional(String) })]
const balance = {
  balance: Int.pipe(Schema.withDecodingDefaultType(Effect.succeed(0)), Schema.withConstructorDefault(Effect.succeed(0)))
}

type Replica = ReplicatedStateMachine.Replica<object, string, void>
const set = (replica: Replica, change: object) => replica.propose(JSON.stringify(change))
const stateOf = (replica: Replica) => replica.read((state) => state)

const snapshotProblemOf = (replica: Replica) =>
  Effect.map(Effect.delay(replica.status, "6 seconds"), ({ snapshotProblem }) => snapshotProblem ?? "")

const refusalOf = <A, E>(starting: Effect.Effect<A, E>) => Effect.map(Effect.flip(starting), (error) => `${error}`)

/** Runs a test with the warnings of its nodes. */
const logging = <A, E, R>(test: (warnings: Array<string>) => Effect.Effect<A, E, R>) => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    if (logLevel === "Warn" && /state: |result: /.test(`${message}`)) warnings.push(`${message}`)
  })
  return going(Effect.provide(test(warnings), Logger.layer([logger])))
}

afterEach(() => void vi.unstubAllEnvs())

describe.each(["Raft", ...inSoak("Multi-Paxos" as const), "a shared log"] as const)("over %s", (kind) => {
  const stored = Effect.tap(foundation(kind, ["a"]), ({ start }) =>
    Effect.gen(function*() {
      yield* set(yield* start("a", plain), { items: 1 })
      yield* set(yield* start("a", withCredit), { credit: 500 })
    }))

  it.effect("a hotfix is refused with the remedy, and loses nothing", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* stored
        for (let i = 0; i < 2; i++) {
          assert.match(
            yield* refusalOf(start("a", hotfix)),
            /credit is not in the Schema.*keep it in the Schema.*removed: \["credit"]/
          )
        }
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 1, credit: 500 })
      })
    ))

  it.effect("a rollback that would lose values is refused with the remedy", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* stored
        assert.match(yield* refusalOf(start("a", plain)), /Schemas that wrote it.*removed: \["credit"]/)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 1, credit: 500 })
      })
    ))

  it.effect("a hotfix is also refused for a value that equals the default of its field", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* stored
        yield* set(
          yield* start(
            "a",
            cart(
              {
                credit: Int.pipe(
                  Schema.withDecodingDefaultType(Effect.succeed(5)),
                  Schema.withConstructorDefault(Effect.succeed(5))
                )
              },
              { credit: 5 }
            )
          ),
          {
            credit: 5
          }
        )
        assert.include(yield* refusalOf(start("a", hotfix)), "state has credit")
      })
    ))

  it.effect("a declared removal deletes the field, also if an earlier release had the same Schema", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const replica = yield* (yield* stored).start("a", cart({}, {}, { removed: ["credit"] }))
        assert.deepStrictEqual(yield* stateOf(replica), { items: 1 })
        assert.deepStrictEqual(warnings, [])
      })
    ))

  const removal = { removed: ["credit"] }
  const returned = Effect.tap(foundation(kind, ["a"]), ({ start }) =>
    Effect.gen(function*() {
      yield* set(yield* start("a", cart({}, {}, removal)), { items: 1 })
      yield* set(yield* start("a", withCredit), { credit: 500 })
    }))

  it.effect("a node does not go back to the removal of a field that has returned since", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* returned
        const refusal = yield* Effect.flip(Effect.flatMap(start("a", cart({}, {}, removal)), stateOf))
        if (kind !== "a shared log") assert.match(`${refusal}`, /credit was stored after/)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 1, credit: 500 })
      })
    ))

  it.effect("a hotfix of that removal is refused", () =>
    logging(() =>
      Effect.gen(function*() {
        const refusal = yield* refusalOf((yield* returned).start("a", cart({ note: optional(String) }, {}, removal)))
        assert.match(refusal, /credit was stored after/)
      })
    ))

  it.effect("a second line for the name deletes the returned field", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const replica = yield* (yield* returned).start("a", cart({}, {}, { removed: ["credit", "credit"] }))
        assert.deepStrictEqual([yield* stateOf(replica), warnings], [{ items: 1 }, []])
      })
    ))

  it.effect("a hotfix of a removal is refused if the field has returned with its first Schemas", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* stored
        yield* stateOf(yield* start("a", cart({}, {}, removal)))
        yield* set(yield* start("a", withCredit), { credit: 600 })
        assert.match(
          yield* refusalOf(start("a", cart({ note: optional(String) }, {}, removal))),
          /credit was stored after/
        )
      })
    ))

  it.effect("a node does not go back to a rename whose former name has returned", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* foundation(kind, ["a"])
        const renaming = cart(balance, { balance: 0 }, { renamed: { credit: "balance" } })
        const both = cart({ ...balance, credit: optional(Int) }, { balance: 0 })
        for (const machine of [renaming, cart(balance, { balance: 0 })]) {
          yield* set(yield* start("a", machine), { items: 1 })
        }
        yield* set(yield* start("a", both), { credit: 5 })
        const refusal = yield* Effect.flip(Effect.flatMap(start("a", renaming), stateOf))
        if (kind !== "a shared log") assert.match(`${refusal}`, /`renamed` would merge/)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", both)), { items: 1, balance: 0, credit: 5 })
      })
    ))

  it.effect(
    "a removal that runs a second time is refused",
    () =>
      logging(() =>
        Effect.gen(function*() {
          const { start } = yield* stored
          yield* stateOf(yield* start("a", cart({}, {}, removal)))
          yield* set(yield* start("a", withCredit), { credit: 600 })
          assert.match(yield* refusalOf(start("a", cart({}, {}, removal))), /credit was stored after/)
        })
      )
  )

  it.effect("a renamed field keeps its value, and its declaration can be removed after one start", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const { start } = yield* stored
        const field = { balance: optional(Int) }
        yield* stateOf(yield* start("a", cart(field, {}, { renamed: { credit: "balance" } })))
        assert.deepStrictEqual(yield* stateOf(yield* start("a", cart(field))), { items: 1, balance: 500 })
        assert.deepStrictEqual(warnings, [])
      })
    ))

  it.effect("a hotfix is refused after a kill", () =>
    logging(() =>
      Effect.gen(function*() {
        const { crash, start } = yield* stored
        yield* crash("a")
        assert.match(`${yield* Effect.flip(start("a", hotfix))}`, /(stored|state has) credit.*keep it in the Schema/)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 1, credit: 500 })
      })
    ))

  /** A node with its own journal is refused. One on a shared log serves, and saves no snapshot. */
  const objectionTo = <E>(starting: Effect.Effect<Replica, E>) =>
    kind === "a shared log"
      ? Effect.flatMap(starting, snapshotProblemOf)
      : Effect.map(Effect.flip(starting), (error) => `${error}`)

  it.effect("after a kill and a rollback, the later release still has the values", () =>
    logging(() =>
      Effect.gen(function*() {
        const { crash, start } = yield* stored
        yield* crash("a")
        assert.match(yield* objectionTo(start("a", plain)), /may have stored credit.*stop it cleanly/)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 1, credit: 500 })
        yield* set(yield* start("a", withCredit), { credit: 600 })
        yield* crash("a")
        assert.deepStrictEqual(yield* stateOf(yield* start("a", cart({}, {}, removal))), { items: 1 })
      })
    ))

  it.effect("a token accepts the loss of one rollback after a kill, and of no later one", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const { crash, start } = yield* stored
        yield* crash("a")
        const token = /SYNOD_ACCEPT_DISK=(\S+)/.exec(yield* objectionTo(start("a", plain)))![1]!
        vi.stubEnv("SYNOD_ACCEPT_DISK", token)
        assert.deepInclude(yield* stateOf(yield* start("a", plain)), { items: 1 })
        assert.match(warnings.join(), /credit is not in the Schema.*drops what the last commands have stored/)
        yield* crash("a")
        vi.unstubAllEnvs()
        yield* stateOf(yield* start("a", plain))
        vi.stubEnv("SYNOD_ACCEPT_DISK", token)
        yield* set(yield* start("a", withCredit), { credit: 600 })
        yield* crash("a")
        assert.match(yield* objectionTo(start("a", plain)), /may have stored credit/)
      })
    ))
})

describe("in a cluster", () => {
  const nodes = ["a", "b", "c"]

  it.effect.each(["Raft", "a shared log"] as const)(
    "nodes go back one by one between commands that store no new field, over %s",
    (kind) =>
      logging(() =>
        Effect.gen(function*() {
          const { start } = yield* foundation(kind, nodes)
          const replicas = yield* Effect.forEach(nodes, (node) => start(node, plain))
          let items = 0
          for (const machine of [withCredit, plain]) {
            for (const [at, node] of nodes.entries()) {
              yield* set(replicas[2]!, { items: ++items })
              yield* Effect.forEach(replicas, stateOf)
              replicas[at] = yield* start(node, machine)
            }
          }
          for (const one of replicas) assert.deepStrictEqual(yield* stateOf(one), { items })
        })
      )
  )

  it.effect("a node on a shared log goes back while the node that has written the last commands runs", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start, stop } = yield* foundation("a shared log", nodes)
        yield* set(yield* start("a", plain), { items: 1 })
        yield* stop("a")
        yield* set(yield* start("b", withCredit), { items: 2 })
        assert.deepStrictEqual(yield* stateOf(yield* start("a", plain)), { items: 2 })
      })
    ))

  it.effect("the snapshots of an earlier release erase no field from a shared log", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start, stop } = yield* foundation("a shared log", nodes, { snapshotEvery: 2 })
        const a = yield* start("a", plain)
        yield* set(a, { items: 1 })
        yield* set(yield* start("b", withCredit), { credit: 500 })
        yield* stop("b")
        for (let items = 2; items <= 9; items++) yield* set(a, { items })
        const problem = yield* snapshotProblemOf(a)
        assert.deepStrictEqual(yield* stateOf(yield* start("a", withCredit)), { items: 9, credit: 500 })
        assert.match(problem, /log grows.*credit/)
      })
    ))

  describe("a later release on a shared log that only executes the commands of an earlier one", () => {
    const rewarding = ReplicatedStateMachine.machine<object, string, void, unknown, string, void>("cart", {
      command: String,
      result: Schema.Void,
      state: Schema.make(Schema.Struct({ items: Int, credit: optional(Int) }).ast),
      initial: { items: 0 },
      apply: (
        state,
        json
      ) => [{ ...state, ...JSON.parse(json), ...(json.includes("100") && { credit: 500 }) }, undefined]
    })
    const mixed = Effect.gen(function*() {
      const cluster = yield* foundation("a shared log", nodes)
      const a = yield* cluster.start("a", plain)
      yield* set(a, { items: 1 })
      const b = yield* Effect.delay(cluster.start("b", rewarding), "2 seconds")
      yield* Effect.delay(stateOf(b), "2 seconds")
      return { ...cluster, a, b }
    })

    it.effect.each(["stop", "crash"] as const)(
      "keeps its values after a %s",
      (end) =>
        logging(() =>
          Effect.gen(function*() {
            const { a, b, start, ...ends } = yield* mixed
            yield* set(a, { items: 100 })
            if (end === "crash") yield* ends.stop("a")
            assert.deepStrictEqual(yield* stateOf(b), { items: 100, credit: 500 })
            yield* ends[end]("b")
            const earlier = end === "crash" ? yield* start("a", plain) : a
            for (let items = 2; items <= 9; items++) yield* set(earlier, { items })
            const problem = yield* snapshotProblemOf(earlier)
            assert.deepStrictEqual(yield* stateOf(yield* start("a", rewarding)), { items: 9, credit: 500 })
            assert.match(problem, /log grows.*credit/)
          })
        )
    )

    it.effect("leaves no hold if it stops without values", () =>
      logging(() =>
        Effect.gen(function*() {
          const { a, start, stop } = yield* mixed
          yield* set(a, { items: 2 })
          assert.match(yield* snapshotProblemOf(a), /credit/)
          yield* stop("b")
          assert.strictEqual(yield* snapshotProblemOf(a), "")
          assert.deepStrictEqual(yield* stateOf(yield* start("b", plain)), { items: 2 })
        })
      ))
  })

  it.effect("a dead canary stops no node on a shared log, and a snapshot without values ends the hold", () =>
    logging(() =>
      Effect.gen(function*() {
        const { crash, start, stop } = yield* foundation("a shared log", nodes)
        const a = yield* start("a", plain)
        yield* set(a, { items: 1 })
        const canary = yield* start("c", withCredit)
        yield* Effect.delay(set(canary, { items: 2 }), "2 seconds")
        yield* crash("c")
        assert.deepStrictEqual(yield* stateOf(yield* start("b", plain)), { items: 2 })
        assert.match(yield* snapshotProblemOf(a), /credit/)
        yield* stateOf(yield* start("c", withCredit))
        yield* stop("c")
        assert.strictEqual(yield* snapshotProblemOf(a), "")
      })
    ))

  it.effect.each(["Raft", "Multi-Paxos"] as const)(
    "a clean stop allows a rollback although the log goes on after its snapshot, over %s",
    (kind) =>
      logging(() =>
        Effect.gen(function*() {
          const { crash, start } = yield* foundation(kind, nodes)
          const roll = (machine: typeof plain) => Effect.forEach(nodes, (node) => start(node, machine))
          yield* Effect.forEach(yield* roll(plain), (one) => set(one, { items: 1 }))
          const replicas = yield* roll(withCredit)
          yield* Effect.forEach(replicas, (one) => set(one, { items: 2 }))
          const leader = (yield* Effect.delay(replicas[0]!.status, "2 seconds")).leader!
          for (const node of nodes) if (node !== leader) yield* crash(node)
          // without a majority, this command stays in the log and never reaches a snapshot
          yield* Effect.flip(set(replicas[nodes.indexOf(leader)]!, { items: 3 }))
          yield* start(leader, plain)
        })
      )
  )

  it.effect("a clean stop does not excuse the commands that a node has not applied since a kill", () =>
    logging(() =>
      Effect.gen(function*() {
        const { crash, start } = yield* foundation("Raft", nodes)
        const roll = (machine: typeof plain) => Effect.forEach(nodes, (node) => start(node, machine))
        yield* Effect.forEach(yield* roll(plain), (one) => set(one, { items: 1 }))
        const replicas = yield* roll(withCredit)
        const leader = (yield* Effect.delay(replicas[0]!.status, "5 seconds")).leader!
        yield* set(replicas[nodes.indexOf(leader)]!, { credit: 500 })
        yield* Effect.forEach(new Set([leader, ...nodes]), crash)
        yield* start(leader, withCredit)
        assert.match(`${yield* Effect.flip(start(leader, plain))}`, /credit/)
      })
    ))

  it.effect("nodes rename a field one by one and go back, also one that needs a snapshot", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const release = (name: string, edits?: Edits) =>
          ReplicatedStateMachine.machine<Record<string, number>, number, number, unknown, number, number>("cart", {
            command: Int,
            result: Int,
            state: Schema.make(Schema.Struct({ [name]: Int }).ast),
            initial: { [name]: 0 },
            ...edits,
            apply: (state, by) => [{ [name]: state[name]! + by }, state[name]! + by]
          })
        const [before, after] = [release("credit"), release("balance", { renamed: { credit: "balance" } })]
        const { start, stop } = yield* foundation("Raft", nodes, { snapshotEvery: 2 })
        const replicas = yield* Effect.forEach(nodes, (node) => start(node, before))
        for (const one of replicas) yield* one.read(Object.values) // a new cluster needs all three
        const machines = nodes.map(() => before)
        let total = 0
        for (const machine of [after, before]) {
          for (const [at, node] of nodes.entries()) {
            yield* stop(node)
            for (let i = 0; i < 12; i++) assert.strictEqual(yield* replicas[(at + 1) % 3]!.propose(1), ++total)
            machines[at] = machine
            // a stop takes a snapshot, and the node that was away starts last
            for (const i of [1, 2, 0].map((step) => (at + step) % 3)) {
              replicas[i] = yield* start(nodes[i]!, machines[i]!)
            }
            for (const one of replicas) assert.deepStrictEqual(yield* one.read(Object.values), [total])
          }
        }
        assert.deepStrictEqual(warnings, [])
      })
    ))
})

describe.each([["whole", Infinity], ["in pages", 256]])("a map that is stored %s", (_, pagedImageBytes) => {
  const codecOf = (fields: Schema.Struct.Fields) =>
    Codec.combine<readonly [number, PersistentMap<object>], readonly [number, PersistentMap<object>]>(
      [
        Codec.fromSchema(Int),
        Codec.persistentMap(
          Codec.fromSchema(Schema.make<object>(Schema.Struct({ lines: List(Schema.Struct(fields)) }).ast))
        )
      ],
      (state) => state,
      (...state) => state
    )
  const orders = (fields: Schema.Struct.Fields, edits?: Edits) =>
    ReplicatedStateMachine.machine("orders", {
      command: Int,
      result: Schema.Void,
      state: codecOf(fields),
      initial: [0, PersistentMap.empty()],
      ...edits,
      apply: (_, length) => [
        [
          length,
          PersistentMap.from(Array.from({ length }, (_, i) => [`${i}`, { lines: [{ qty: i, note: "x".repeat(600) }] }]))
        ],
        undefined
      ]
    })
  const first = { qty: Int, note: String }
  const filled = Effect.tap(
    foundation("Raft", ["a"], { pagedImageBytes }),
    ({ start }) => Effect.flatMap(start("a", orders(first)), (replica) => replica.propose(2_000))
  )

  it.effect("follows the declarations for its values", () =>
    logging((warnings) =>
      Effect.gen(function*() {
        const edited = orders({ quantity: Int }, { removed: ["lines.note"], renamed: { "lines.qty": "quantity" } })
        const replica = yield* (yield* filled).start("a", edited)
        assert.deepStrictEqual(yield* replica.read(([, map]) => map.get("7")), { lines: [{ quantity: 7 }] })
        assert.deepStrictEqual(warnings, [])
      })
    ))

  it.effect("loses no field of its values without a declaration", () =>
    logging(() =>
      Effect.gen(function*() {
        const { start } = yield* filled
        assert.include(yield* refusalOf(start("a", orders({ qty: Int }))), `removed: ["lines.note"]`)
        const kept = yield* (yield* start("a", orders(first))).read(([, map]) => map.get("7"))
        assert.deepStrictEqual(kept, { lines: [{ qty: 7, note: "x".repeat(600) }] })
      })
    ))
})

it.effect.each(["Raft", "a shared log"] as const)(
  "a state that an earlier version has kept is readable, over %s",
  (kind) =>
    going(Effect.gen(function*() {
      const { disk, log, start } = yield* foundation(kind, ["a"])
      const head = { revision: 2, description: "{}", fields: ["credit"] }
      const piece = bytesOf((writer) => {
        writer.string("id")
        for (const number of [1_000, 1, 0]) writer.varint(number)
        writer.string(JSON.stringify(head))
        writer.u8(7)
      })
      const replica = yield* start("a", plain)
      const place = kind === "Raft"
        ? disk.storage.open({ cluster: "synod/cart", node: id("a"), journal: "cart.kept" })
        : log.connect("a").open(nameOf("test", "cart", "kept"))
      yield* Effect.scoped(Effect.flatMap(place, (one) => one.append([piece])))
      assert.deepStrictEqual(yield* MachineChange.keptStates(replica), [{ ...head, bytes: Uint8Array.of(7) }])
    }))
)

it("a declaration does not change the digest of a state", () => {
  const [one, other] = [undefined, ["credit"]].map((removed) => {
    const steps = digestOf(cart({ tags: List(String) }, {}, { removed }).state, {
      items: 1,
      tags: ["x".repeat(20_000)]
    })
    for (;;) {
      const { done, value } = steps.next()
      if (done) return value.lanes()
    }
  })
  assert.deepStrictEqual(one, other)
})

it("a declaration that contradicts the state is refused", () => {
  assert.throws(() => cart({}, {}, { removed: ["items"] }), RangeError, "items is declared as removed")
  assert.throws(() => cart(balance, {}, { renamed: { credit: "balanse" } }), RangeError, "has no such field")
})
