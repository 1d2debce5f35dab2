import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import * as ActorStore from "synod/durable/ActorStore"
import * as DurableActor from "synod/durable/DurableActor"
import * as DurableActors from "synod/durable/DurableActors"
import * as Network from "synod/network/Network"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as DiskState from "synod/services/DiskState"
import * as DistributedLock from "synod/services/DistributedLock"
import * as FailureDetector from "synod/services/FailureDetector"
import * as KeyValue from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { isSoak, sized } from "../scale.js"
import { quiet } from "../services/support.js"
import { going, settle } from "../virtualTime.js"

const refusalOf = <R>(effect: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.exit(effect), (exit) => Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "accepted")

/** Returns the result of an effect, and all that it has logged. */
const logging = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    const lines: Array<string> = []
    const logger = Logger.make(({ cause, message }) => void lines.push(`${message} ${Cause.pretty(cause)}`))
    return Effect.provide(effect, Logger.layer([logger])).pipe(
      Effect.map((result) => [result, lines.join("\n")] as const)
    )
  })

const ground = () => Layer.merge(Network.layerMemory(), Storage.layerMemory)
const alone = { node: "a", nodes: ["a"] }

class Slip extends Actor.Message("Slip", {}) {}
class Get extends Actor.Request("Get", { success: Schema.Unknown }) {}
const get = (state: unknown) => Actor.reply(state, state)
const remedy = "returned a Promise. Remove `async`, and return an Effect: Effect.promise"

describe("a handler that returns a Promise crashes with the remedy, and leaves the state as it was", () => {
  const slips: Record<string, () => unknown> = {
    "async": async () => 1,
    "async, and rejects": () => Promise.reject(new Error("must not end the process")),
    "async inside an Effect": () => Effect.sync(async () => 1),
    "async after a wait": () => Effect.map(Effect.yieldNow, async () => 1)
  }
  for (const [name, slip] of Object.entries(slips)) {
    it.effect(`of a plain actor: ${name}`, () =>
      Effect.gen(function*() {
        const Plain = Actor.make("Plain", { messages: [Slip, Get], initial: (): unknown => 0 }).on({
          Slip: slip,
          Get: get
        })
        const [state, log] = yield* ActorSystem.spawn(Plain, { supervision: Supervision.resume }).pipe(
          Effect.tap((ref) => ActorRef.tell(ref, new Slip())),
          Effect.flatMap((ref) => Effect.tap(ActorRef.ask(ref, new Get()), settle)),
          Effect.provide(ActorSystem.layerLocal()),
          logging
        )
        assert.strictEqual(state, 0)
        assert.include(log, remedy)
      }))
  }

  it.effect("but a plain actor may keep a Promise as its state from the start", () =>
    Effect.gen(function*() {
      const Chain = Actor.make("Chain", { messages: [Slip, Get], initial: () => Promise.resolve(0) }).on({
        Slip: (chain) => chain.then((n) => n + 1),
        Get: (chain) => Effect.map(Effect.promise(() => chain), (n) => Actor.reply(n, chain))
      })
      const ref = yield* ActorSystem.spawn(Chain)
      yield* ActorRef.tell(ref, new Slip())
      assert.strictEqual(yield* ActorRef.ask(ref, new Get()), 1)
    }).pipe(Effect.provide(ActorSystem.layerLocal())))

  it.effect("of a durable actor, and of its job", () =>
    Effect.gen(function*() {
      class Begin extends Actor.Message("Begin", {}) {}
      class Work extends Actor.Message("Work", {}) {}
      class Count extends Actor.Request("Count", { success: Schema.Int }) {}
      const rejects = (() => Promise.reject(new Error("must not end the process"))) as never
      const Durable = DurableActor.make("Durable", {
        messages: [Slip, Begin, Count],
        jobs: [Work],
        state: Schema.Int,
        initial: () => 0
      }).on((self) => ({
        Slip: rejects,
        Begin: (n) => (self.run(new Work()), n),
        Count: (n) => Actor.reply(n, n)
      }), { Work: rejects })
      const [state, log] = yield* Effect.gen(function*() {
        const ref = yield* DurableActor.ref(Durable, "one")
        yield* DurableActor.tell(ref, new Begin())
        yield* Effect.ignore(DurableActor.tell(ref, new Slip()))
        yield* Effect.sleep("10 seconds")
        return yield* DurableActor.ask(ref, new Count())
      }).pipe(
        Effect.provide(Layer.provide(DurableActors.layer([Durable]), ActorStore.layerMemory)),
        logging,
        (all) => going(all, 1_000)
      )
      assert.strictEqual(state, 0)
      assert.include(log, `the handler ${remedy}`)
      assert.include(log, `the job Work ${remedy}`)
    }))
})

const total = { command: Schema.Int, result: Schema.Int, state: Schema.Int, initial: 0 }
const totalNamed = (name: string) => machine(name, { ...total, apply: (sum, by) => [sum + by, sum + by] })

describe("the `apply` of a state machine", () => {
  it("is refused at its definition if it is async", () => {
    const apply = (async () => [1, 1]) as never
    assert.throws(() => machine("total", { ...total, apply }), TypeError, "Remove `async`: do the slow work before")
    const onDisk = { ...total, engine: {} as never, apply }
    assert.throws(() => DiskState.replicate({} as never, "total", onDisk), TypeError, "Remove `async`")
  })

  it.effect("fails a command for which it returns a Promise, and keeps the state", () =>
    Effect.gen(function*() {
      const apply = (sum: number, by: number) =>
        by < 0 ? Promise.reject(new Error("no")) as never : [sum + by, sum + by] as const
      const replica = yield* (yield* Consensus).replicate(machine("total", { ...total, apply }))
      assert.include(yield* refusalOf(replica.propose(-1)), "`apply` returned a Promise. Remove `async`")
      assert.strictEqual(yield* replica.propose(2), 2)
    }).pipe(Effect.provide(Layer.provide(Raft.layer(alone), ground())), quiet, going))
})

describe("a second machine of one name is refused with the remedy", () => {
  const { privateKey, publicKey } = Pbft.generateKeys()
  const algorithms: Record<string, Layer.Layer<Consensus, unknown, Network.Network | Storage.Storage>> = {
    "Raft": Raft.layer(alone),
    "Multi-Paxos": MultiPaxos.layer(alone),
    "PBFT": Pbft.layer({ ...alone, authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } }),
    "a shared log": Layer.provide(
      LogConsensus.layer({ node: "a", cluster: "test" }),
      Layer.sync(SharedLog.SharedLog, () => MemoryLog.make().connect("a"))
    )
  }
  for (const [name, algorithm] of Object.entries(algorithms).slice(0, sized(1, Infinity))) {
    it.effect(`on ${name}, until the first one has stopped`, () =>
      Effect.gen(function*() {
        const { replicate } = yield* Consensus
        yield* Effect.scoped(Effect.gen(function*() {
          const first = yield* replicate(totalNamed("total"))
          for (let again = 0; again < 2; again++) {
            const refusal = yield* refusalOf(Effect.scoped(replicate(totalNamed("total"))))
            assert.include(refusal, `already runs a state machine named "total". Give yours another name`)
            assert.include(refusal, `Synod's own machines are named "key-value", "locks"`)
          }
          yield* first.propose(1)
        }))
        assert.strictEqual(
          yield* Effect.scoped(Effect.flatMap(replicate(totalNamed("total")), (next) => next.propose(1))),
          2
        )
      }).pipe(Effect.provide(Layer.provide(algorithm, ground())), quiet, going))
  }

  const ours: Record<string, Layer.Layer<never, unknown, Consensus | Network.Network | Storage.Storage>> = {
    "locks": DistributedLock.layer(),
    "key-value": KeyValue.layer,
    "actor-store": ActorStore.layerConsensus,
    "two-phase-commit-decisions": TwoPhaseCommit.layerReplicated({ ...alone, participants: [] }),
    "two-phase-commit": TwoPhaseCommit.layer({ ...alone, participants: [] }),
    "failure-detector": FailureDetector.layerAdaptive(alone),
    "actors": ActorSystem.layer(alone)
  }
  for (const [name, service] of Object.entries(ours)) {
    // one name of a machine and one of a channel stand for the others
    if (!isSoak && name !== "locks" && name !== "two-phase-commit") continue
    it.effect(`beside Synod's own ${name}, whichever starts first`, () =>
      Effect.gen(function*() {
        const own = Effect.flatMap(Consensus, ({ replicate }) => replicate(totalNamed(name)))
        for (const order of [[own, Layer.build(service)], [Layer.build(service), own]] as const) {
          const refusal = yield* Effect.andThen(order[0], refusalOf(order[1])).pipe(
            Effect.scoped,
            Effect.provide(Layer.provideMerge(Raft.layer(alone), ground()))
          )
          assert.include(refusal, name)
          assert.include(refusal, "another name")
        }
      }).pipe(quiet, going))
  }
})

describe("a semaphore has one size at a time", () => {
  const twoNodes = Effect.gen(function*() {
    const shared = yield* Layer.build(ground())
    const nodes = ["a", "b"]
    const layerOf = (node: string) => Layer.provide(DistributedLock.layer(), Raft.layer({ node, nodes }))
    const built = yield* Effect.provide(Effect.forEach(nodes, (node) => Layer.build(layerOf(node))), shared)
    return built.map(Context.get(DistributedLock.DistributedLock))
  })
  const said = (held: number, given: number) =>
    `the semaphore "s" is held with ${held} permits in all, and this call gives it ${given}; use the same size`

  it.effect("a larger or smaller one is refused on every node, until the holders have left", () =>
    Effect.gen(function*() {
      const [a, b] = yield* twoNodes
      yield* Effect.scoped(Effect.gen(function*() {
        yield* a!.semaphore("s", 2).take(1)
        yield* b!.inspect("s")
        for (const node of [a!, b!]) {
          for (const size of [1, 5]) assert.include(yield* refusalOf(node.semaphore("s", size).take(1)), said(2, size))
        }
        yield* b!.semaphore("s", 2).take(1)
      }))
      for (const [node, size] of [[a!, 5], [a!, 3], [b!, 4]] as const) {
        yield* node.semaphore("s", size).withPermits(1)(Effect.void)
      }
    }).pipe(Effect.scoped, quiet, going))

  it.effect("of two concurrent requests with different sizes, the later one holds nothing", () =>
    Effect.gen(function*() {
      const nodes = yield* twoNodes
      const results = yield* Effect.forEach(nodes, (node, i) => refusalOf(node.semaphore("s", 2 + i).take(1)), {
        concurrency: 2
      })
      assert.strictEqual(results.filter((result) => result === "accepted").length, 1)
      assert.include(results.join(), "use the same size")
      yield* Effect.forEach(nodes, (node) => node.inspect("s"))
      assert.lengthOf((yield* nodes[0]!.inspect("s")).holders, 1)
    }).pipe(Effect.scoped, quiet, going))
})
