import { describe, expect, it } from "@effect/vitest"
import { Cause, Clock, Deferred, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { TestClock } from "effect/testing"
import { execFile } from "node:child_process"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { type Handle, run } from "synod/lab/testing/DurableActorTest"
import { Journal } from "../../../src/durable/actors/internal/journal/Journal.js"

const day = 86_400_000
const realDelay = (millis: number) => Effect.promise(() => new Promise<void>((done) => setTimeout(done, millis)))

const defectOf = <A, E>(test: Effect.Effect<A, E>) =>
  Effect.map(Effect.exit(test), (exit) => {
    if (exit._tag === "Success") throw new Error("the test has passed")
    return Cause.squash(exit.cause) as Error
  })

class Go extends Actor.Message("Go") {}
class Note extends Actor.Message("Note") {}
class Boom extends Actor.Message("Boom") {}
class Count extends Actor.Request("Count", { success: Schema.Int }) {}
class Work extends Actor.Message("Work") {}

const boom = new Error("boom")
const explode = (): never => {
  throw boom
}
const declared = {
  messages: [Go, Note, Boom, Count],
  jobs: [Work],
  events: Schema.Number,
  state: Schema.Int,
  initial: () => 0
} as const
const [Probe, Peer] = [DurableActor.make("Probe", declared), DurableActor.make("Peer", declared)]

type Script = (
  self: DurableActor.Self<Go | Note | Boom, number, Work>
) => Effect.Effect<unknown, unknown, DurableActors.DurableActors> | void

/** `Go` runs the script. `Note` counts, and publishes the time. */
const probe = (script: Script, type = Probe) =>
  type.on((self) => ({
    Go: (count) => Effect.as(Effect.orDie(script(self) ?? Effect.void), count),
    Note: (count) => Effect.as(Effect.map(Clock.currentTimeMillis, self.publish), count + 1),
    Boom: explode,
    Count: (count) => Actor.reply(count, count)
  }), { Work: () => Effect.never })

const worker = probe((self) => self.run(new Work()))
const go = (actor: Handle<typeof worker>) => actor.tell(new Go())
const countsOne = (actor: Handle<typeof worker>) =>
  Effect.map(Effect.andThen(go(actor), actor.state), (count) => expect(count).toBe(1))
const askPeer = Effect.flatMap(DurableActor.ref(Peer, "b"), DurableActor.ask(new Count()))

describe("the timeouts of production", () => {
  it.effect("end a handler", () => {
    const test = run(
      probe(() => Effect.sleep("31 seconds")),
      "a",
      {},
      (actor) => Effect.andThen(Effect.forkChild(go(actor)), actor.advance("1 minute"))
    )
    return Effect.map(defectOf(test), ({ message }) => expect(message).toContain("30000 ms (stepTimeout)"))
  })

  it.effect("end an attempt of a job", () => {
    let attempts = 0
    const Work = () => ++attempts === 1 ? Effect.never : Effect.succeed(new Note())
    return run(worker, "a", { jobs: { Work } }, (actor) =>
      Effect.gen(function*() {
        yield* go(actor)
        yield* actor.advance("11 minutes")
        expect(yield* actor.state).toBe(1)
      }))
  })
})

describe("the story", () => {
  it.effect("follows a failed assertion", () =>
    Effect.map(
      defectOf(run(worker, "a", { jobs: { Work: () => Effect.fail(boom) } }, countsOne)),
      ({ message }) => expect(message).toMatch(/^expected .*handles Go.*fails: .*boom/s)
    ))

  it.effect("reaches the journal of a simulation", () =>
    Effect.gen(function*() {
      const tags: Array<string> = []
      yield* Effect.provideService(run(worker, "a", {}, go), Journal, { add: ({ _tag }) => void tags.push(_tag) })
      expect(tags).toContain("Step")
    }))
})

describe("a test does not pass", () => {
  const fails = <A, E>(test: Effect.Effect<A, E>, text: RegExp) =>
    Effect.map(defectOf(test), ({ message }) => expect(message).toMatch(text))
  const aDay = (actor: Handle<typeof worker>) => Effect.andThen(Effect.forkChild(go(actor)), actor.advance(day))

  it.effect("if a job has turned an assertion into an error", () => {
    const Work = () => Effect.tryPromise(async () => expect(1).toBe(2))
    return fails(run(worker, "a", { jobs: { Work } }, go), /assertion in the job Work.*expected 1/)
  })
  it.effect("if a step never ends", () =>
    fails(run(probe(() => Effect.never), "a", { stepTimeout: Infinity }, aDay), /Go.* has not ended/))
  it.effect("if a background fiber crashes", () =>
    fails(run(probe(() => Effect.forkDetach(Effect.delay(Effect.die(boom), 5))), "a", {}, aDay), /background.*boom/))
  it.effect("if it turns the clock back", () => fails(run(worker, "a", {}, (actor) => actor.advance(-5)), /negative/))
})

describe("time", () => {
  const every = (every: number) => probe((self) => self.remind("note", { every, after: 7 }, new Note()))

  it.effect("a weekly reminder fires at each of its times in a year", () =>
    run(every(7 * day), "a", {}, (actor) =>
      Effect.gen(function*() {
        yield* go(actor)
        yield* actor.advance(365 * day)
        expect(yield* actor.published).toEqual(Array.from({ length: 53 }, (_, n) => 7 + n * 7 * day))
      })))

  it.effect("the actors follow the TestClock, and the fibers of the test follow `advance`", () =>
    run(every(day), "a", {}, (actor) =>
      Effect.gen(function*() {
        yield* go(actor)
        yield* TestClock.adjust(day)
        yield* Effect.forkChild(Effect.delay(actor.tell(new Note()), 500))
        yield* actor.advance(2 * day)
        expect(yield* actor.published).toEqual([7, day + 7, day + 500, 2 * day + 7])
      })))

  it.effect("a call to a handler that sleeps ends with `advance`", () =>
    run(
      probe(() => Effect.sleep(500)),
      "a",
      {},
      (actor) =>
        Effect.flatMap(Effect.forkChild(go(actor)), (call) => Effect.andThen(actor.advance(500), Fiber.join(call)))
    ))

  it.effect("a promise takes no time, also under a timeout", () => {
    const Work = () => Effect.as(Effect.timeout(Effect.andThen(realDelay(20), realDelay(20)), 1), new Note())
    return run(worker, "a", { jobs: { Work } }, countsOne)
  })

  it.effect("Date shows the time of the actors in handlers, in the callbacks of jobs and in the test", () => {
    const seen: Array<number> = []
    // oxlint-disable-next-line house/no-wall-clock, eslint/no-restricted-properties -- it is the subject
    const read = () => void seen.push(Date.now(), new Date().getTime())
    const reader = probe((self) => {
      read()
      self.run(new Work())
      self.remind("again", { after: day }, new Go())
    })
    return run(reader, "a", {
      jobs: { Work: () => Effect.promise(() => new Promise((done) => setTimeout(done, 1)).then(read)) }
    }, (actor) =>
      Effect.gen(function*() {
        yield* go(actor)
        yield* actor.advance(day)
        read()
        expect(seen).toEqual([...Array(4).fill(0), ...Array(6).fill(day)])
      }))
  })

  const chains: Record<string, (done: () => void) => unknown> = {
    "timers": (done) => setTimeout(() => setTimeout(done, 300), 5),
    "awaits": async (done) => {
      for (const millis of [5, 300]) await new Promise((next) => setTimeout(next, millis))
      done()
    },
    "processes": (done) => execFile(process.execPath, ["-v"], () => execFile(process.execPath, ["-e", "0"], done))
  }
  for (const [name, chain] of Object.entries(chains)) {
    it.effect(`a chain of ${name} takes no time`, () => {
      const Work = () => Effect.callback<Note>((resume) => void chain(() => resume(Effect.succeed(new Note()))))
      return run(worker, "a", { jobs: { Work }, patience: "1 minute" }, countsOne)
    })
  }

  it.effect("a callback takes no time", () => {
    const Work = () => Effect.callback<Note>((resume) => void setTimeout(() => resume(Effect.succeed(new Note())), 20))
    return run(worker, "a", { jobs: { Work } }, countsOne)
  })

  it.effect("an ask behind a send takes no time", () => {
    const asker = probe((self) => {
      for (let n = 0; n < 5; n++) self.send(Peer, "b", new Go())
      self.run(new Work())
    })
    const others = [probe(() => realDelay(10), Peer)]
    return run(asker, "a", { jobs: { Work: () => Effect.as(askPeer, new Note()) }, others }, countsOne)
  })

  it.effect("a singleton has its given state at its first wake", () => {
    const type = DurableActor.make("Probe", { ...declared, singletons: ["a"], onWake: () => new Note() })
    return run(probe(() => {}, type), "a", { state: 41 }, ({ state }) => Effect.map(state, (n) => expect(n).toBe(42)))
  })

  it.effect("the end of the test interrupts a job, and waits for a finalizer that sleeps", () =>
    Effect.gen(function*() {
      let isClean = false
      const Work = () => Effect.ensuring(Effect.never, Effect.delay(Effect.sync(() => isClean = true), "1 minute"))
      yield* run(worker, "a", { jobs: { Work } }, go)
      expect(isClean).toBe(true)
    }))
})

describe("the test fails", () => {
  const withOptions = (options: { readonly onWake?: () => Boom; readonly initial?: () => number }) =>
    probe(() => {}, DurableActor.make("Probe", { ...declared, ...options }))
  const lateCrash = (rest: Effect.Effect<void>) =>
    Effect.flatMap(
      Deferred.make<void>(),
      (gate) =>
        run(worker, "a", {
          jobs: { Work: () => Effect.as(Deferred.await(gate), new Boom()) }
        }, (actor) => Effect.all([go(actor), Deferred.succeed(gate, undefined), rest]))
    )

  const crashes: Record<string, Effect.Effect<unknown, unknown>> = {
    "a tell": run(worker, "a", {}, (actor) => actor.tell(new Boom())),
    "a call whose defect it catches": run(worker, "a", {}, (actor) => Effect.exit(actor.tell(new Boom()))),
    "onWake": run(withOptions({ onWake: () => new Boom() }), "a", {}, go),
    "`initial`": run(withOptions({ initial: explode }), "a", {}, go),
    "a job": run(worker, "a", { jobs: { Work: () => Effect.die(boom) } }, go),
    "a step after its last line": lateCrash(Effect.void),
    "a step while it waits for something else": lateCrash(Effect.never)
  }
  for (const [name, test] of Object.entries(crashes)) {
    it.effect(`with the cause of a crash in ${name}`, () =>
      Effect.map(defectOf(test), ({ cause }) => expect(cause).toBe(boom)))
  }

  const forever = Effect.promise(() => new Promise<void>(() => {}))
  const problems: Record<string, readonly [RegExp, Effect.Effect<unknown, unknown>]> = {
    "the story before a crash": [/Boom has crashed.*boom.*Go.*Work.*Boom/s, lateCrash(Effect.void)],
    "a dead letter": [
      /^Probe "a".*dead letter.*no luck/,
      run(worker, "a", { jobs: { Work: () => Effect.fail("no luck") }, maxJobAttempts: 1 }, go)
    ],
    "a type that is missing": [/Peer is not in this test. Add it to `others`/, run(probe(() => askPeer), "a", {}, go)],
    "an ask that nobody can answer": [
      /^Peer "b" has no handlers, so it cannot answer Count. Put Peer.on/,
      run(probe(() => askPeer), "a", { others: [Peer] }, go)
    ],
    "a promise that does not end": [
      /has not ended.*the job Work of Probe "a"/,
      run(worker, "a", { jobs: { Work: () => forever }, patience: 100 }, go)
    ],
    "a handler that waits for the clock": [
      /the step of Go at Probe "a".*fork the call/,
      run(probe(() => Effect.sleep(1)), "a", { patience: 100 }, go)
    ],
    "a job that cannot be stopped": [
      /the job Work of Probe "a" ignores its interruption/,
      run(
        worker,
        "a",
        { jobs: { Work: () => Effect.uninterruptible(Effect.callback<void>((_resume) => {})) }, patience: 100 },
        go
      )
    ],
    "messages without an end": [
      /still busy.*Go/s,
      run(probe((self) => self.send(Probe, "a", new Go())), "a", { patience: 200 }, go)
    ],
    "a state outside of its Schema": [/Probe "a" cannot start with this state/, run(worker, "a", { state: 0.5 }, go)],
    "an unknown job": [/Wrok/, run(worker, "a", { jobs: { Work: () => Effect.void, Wrok: () => Effect.void } }, go)]
  }
  for (const [name, [text, test]] of Object.entries(problems)) {
    it.effect(`and names ${name}`, () => Effect.map(defectOf(test), ({ message }) => expect(message).toMatch(text)))
  }
})

describe("a plain layer on a TestClock that stands still", () => {
  const layer = Layer.provide(DurableActors.layer([worker]), ActorStore.layerMemory)

  it.effect("ends a crashing tell as a dead letter", () =>
    Effect.gen(function*() {
      yield* DurableActor.tell(yield* DurableActor.ref(Probe, "a"), new Boom())
      expect([...yield* Stream.runCollect(DurableActors.deadLetters)]).toMatchObject([{ tag: "Boom" }])
    }).pipe(Effect.provide(layer)))

  it.effect("closes while a job runs", () =>
    Effect.gen(function*() {
      const ref = yield* DurableActor.ref(Probe, "a")
      yield* DurableActor.tell(ref, new Go())
      yield* DurableActor.ask(ref, new Count())
    }).pipe(Effect.provide(layer)))
})
