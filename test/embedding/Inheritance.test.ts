/** What actors take from the fiber that spawns them or builds their layer, and what stays with that fiber. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Layer, Logger, Option, References, Scope, Stream } from "effect"
import * as SqlClient from "effect/sql/SqlClient"
import { Actor, ActorSystem, DistributedLock, Supervision, TwoPhaseCommit } from "synod"
import { it as simulated } from "../simulated.js"
import { ask, Chain, durable, hosting, inMemory, places, plain, Poke, run, Step, until } from "./actors.js"

const Setting = Context.Service<string>("test/Setting")

const connection = SqlClient.TransactionConnection(0)

const nothing = () => Effect.void
const inTransaction = SqlClient.makeWithTransaction({
  transactionService: connection,
  spanAttributes: [],
  acquireConnection: () => Effect.succeed({}),
  begin: nothing,
  commit: nothing,
  rollback: nothing,
  savepoint: nothing,
  rollbackSavepoint: nothing
})

const has = (tag) => Effect.map(Effect.serviceOption(tag), Option.isSome)

/** Returns what a fiber has. A request holds the lock meanwhile, so only a fiber that shares it can enter. */
const makeLook = (lines: Array<string>) =>
  Effect.gen(function*() {
    const mark = `line ${lines.push("")} `
    yield* Effect.logDebug(mark)
    const line = lines.find((line) => line.includes(mark)) ?? ""
    return {
      lock: Option.isSome(yield* Effect.scoped(DistributedLock.tryAcquire("seats"))),
      transaction: yield* has(connection),
      span: Option.isSome(yield* Effect.option(Effect.currentParentSpan)),
      logSpan: line.includes("handling="),
      service: yield* has(Setting),
      loggerAndLevel: line !== "",
      logAnnotation: line.includes("shop=north")
    }
  })

const configuration = { service: true, loggerAndLevel: true, logAnnotation: true }
const ofRequest = (isThere: boolean) => ({ lock: isThere, transaction: isThere, span: isThere, logSpan: isThere })
const inherited = { ...configuration, ...ofRequest(false) }

/** Runs `body` in a request that has one of everything. */
const inRequest = (body) =>
  Effect.suspend(() => {
    const lines: Array<string> = []
    const logger = Logger.map(Logger.formatLogFmt, (line) => void lines.push(line))
    const request = inTransaction(Effect.gen(() => body(makeLook(lines))))
    return DistributedLock.withLock("seats")(() => request).pipe(
      Effect.withSpan("request"),
      Effect.withLogSpan("handling"),
      Effect.annotateLogs({ shop: "north" }),
      Effect.provideService(Setting, "on"),
      Effect.provideService(References.MinimumLogLevel, "Debug"),
      Effect.provide(Logger.layer([logger])),
      Effect.scoped,
      Effect.provide(Layer.merge(ActorSystem.layerLocal(), DistributedLock.layerMemory))
    )
  })

describe("the configuration of a request, but not its lock, transaction or spans, passes to", () => {
  it.live("(a fiber that it forks gets all of them)", () =>
    inRequest(function*(look) {
      expect((yield* Effect.all([look, look], { concurrency: 2 }))[1]).toEqual({ ...configuration, ...ofRequest(true) })
    }))

  it.live("an actor that it spawns, and the children of this actor", () =>
    inRequest(function*(look) {
      const parent = yield* ActorSystem.spawn(plain((self) => Effect.flatMap(self.spawn(plain(() => look)), run)))
      expect(yield* run(yield* ActorSystem.spawn(plain(() => look)))).toEqual(inherited)
      expect(yield* run(parent)).toEqual(inherited)
    }))

  it.live("the start of a child of a group", () =>
    inRequest(function*(look) {
      const seen = []
      const initial = () => Effect.map(look, (found) => seen.push(found))
      const child = Actor.make("child", { messages: [Poke], initial }).on({ Poke: (n) => n })
      yield* ActorSystem.spawnGroup(
        Supervision.group({ strategy: "one-for-one", children: [{ id: "child", behavior: child }] })
      )
      expect(seen).toEqual([inherited])
    }))

  it.live("the handlers, jobs and reminders of a layer that it builds", () =>
    inRequest(function*(look) {
      const seen = {}
      const type = durable((place) => Effect.map(look, (found) => seen[place] = found))
      const node = yield* Layer.build(hosting([type]))
      // a call that changes an actor is refused inside the transaction
      yield* Effect.promise(() => Effect.runPromise(Effect.provide(ask(type, "x", new Chain()), node)))
      yield* until(() => places.every((place) => place in seen))
      expect(Object.values(seen)).toEqual(places.map(() => inherited))
    }))

  it.live("the participants of a commit layer that it builds", () =>
    inRequest(function*(look) {
      const seen = []
      const prepare = () => Effect.map(look, (found) => (seen.push(found), "Prepared"))
      const participants = ["east", "west"].map((id) => ({
        id,
        prepare,
        commit: nothing,
        abort: nothing,
        recover: Stream.empty
      }))
      const layer = Layer.provide(TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants }), inMemory())
      yield* Effect.provide(TwoPhaseCommit.run(participants.map((one) => TwoPhaseCommit.enlist(one, 1))), layer)
      expect(seen).toEqual([inherited, inherited])
    }))
})

it.live("the effect of a pipe keeps the span of its handler, but not its lock or its transaction", () =>
  inRequest(function*(look) {
    const seen = yield* Deferred.make()
    const other = Effect.map(Effect.scoped(DistributedLock.tryAcquire("other")), Option.isSome)
    const piped = Effect.flatMap(
      Effect.all([look, other]),
      ([found, lock]) => Deferred.succeed(seen, { ...found, lock })
    )
    const work = (self) =>
      DistributedLock.withLock("other")(() =>
        inTransaction(
          Effect.andThen(self.pipe(Effect.andThen(piped, Effect.never), () => new Poke()), Deferred.await(seen))
        )
      )
    expect(yield* run(yield* ActorSystem.spawn(plain(work)))).toEqual({ ...inherited, span: true })
  }))

it.live("a handler has the Scope of its actor, and nothing of the fiber that asks", () =>
  Effect.scoped(Effect.gen(function*() {
    const closed = []
    const work = () => Effect.andThen(Effect.addFinalizer(() => Effect.sync(() => closed.push(1))), has(Setting))
    const scope = yield* Scope.make()
    const ref = yield* Effect.provideService(ActorSystem.spawn(plain(work)), Scope.Scope, scope)
    expect(yield* Effect.provideService(run(ref), Setting, "on")).toBe(false)
    yield* Scope.close(scope, Exit.void)
    expect(closed).toEqual([])
    yield* ActorSystem.stop(ref)
    expect(closed).toEqual([1])
  })).pipe(Effect.provide(ActorSystem.layerLocal())))

describe("a plain actor that a durable step has spawned", () => {
  /** Runs two steps. The first spawns the helper, and each then runs `step`. */
  const steps = (work, step, options = {}) => {
    let helper
    const Callee = durable(() => Effect.void, "Callee")
    const Caller = durable((_, self) =>
      Effect.gen(function*() {
        const isFirst = helper === undefined
        helper ??= yield* ActorSystem.spawn(plain(() => work(self, Callee)))
        yield* step(helper, isFirst)
      })
    )
    return Effect.andThen(Effect.exit(ask(Caller, "x", new Step())), ask(Caller, "x", new Step())).pipe(
      Effect.provide(Layer.provideMerge(hosting([Caller, Callee], options), ActorSystem.layerLocal())),
      Effect.provideService(References.MinimumLogLevel, "None")
    )
  }

  // on virtual time, because the second step must end within the timeout that cuts off the first
  simulated.sim(
    "makes calls of its own, also after that step was cut off",
    { seeds: 1 },
    Effect.gen(function*() {
      const [seen, stuck] = [[], yield* Deferred.make()]
      yield* steps(
        (_, Callee) => Effect.map(Effect.exit(ask(Callee, "y", new Step())), ({ _tag }) => seen.push(_tag)),
        (helper, isFirst) =>
          isFirst
            ? Effect.uninterruptible(Deferred.await(stuck))
            : Effect.ensuring(run(helper), Deferred.succeed(stuck, 0)),
        { stepTimeout: 200 }
      )
      expect(seen).toEqual(["Success"])
    })
  )

  it.live("cannot use self in a later step", () =>
    Effect.gen(function*() {
      const seen = []
      yield* steps(
        (self) => Effect.map(Effect.exit(Effect.sync(() => self.publish(1))), ({ _tag }) => seen.push(_tag)),
        (helper) => run(helper)
      )
      expect(seen).toEqual(["Success", "Failure"])
    }))
})
