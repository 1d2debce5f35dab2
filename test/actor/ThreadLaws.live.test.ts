/** One story, with and without a thread. It is long, because a thread takes long to start. */
import { expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Supervision from "synod/actor/Supervision"
import * as Topic from "synod/actor/Topic"
import { listen, local } from "./instances.js"
import * as T from "./twin.fixture.mjs"

const { tell, unsafeTell } = ActorRef
const range = (length: number) => Array.from({ length }, (_, i) => i)
/** `instanceof T.Boom` would fail, because vitest and Node.js each load the fixture. */
const isBoom = (value: unknown): boolean =>
  value instanceof Error && (value.constructor.name === "Boom" || isBoom(Object.getPrototypeOf(value)))
const until = <E, R>(holds: Effect.Effect<boolean, E, R>) =>
  Effect.repeat(holds, { until: Boolean, schedule: Schedule.spaced(2) })

it.live.each(["Plain", "Threaded"] as const)("law 68: the %s twin", (kind) =>
  Effect.gen(function*() {
    const letters = yield* listen((system) => system.deadLetters)
    const errors: Array<unknown> = []
    const decide = (cause: Cause.Cause<unknown>) => {
      errors.push(Cause.squash(cause))
      return isBoom(Cause.squash(cause)) ? "resume" : "restart"
    }
    const options = { supervision: Supervision.restart({ decide }), drain: "process", shutdown: "2 minutes" } as const
    const ref = yield* ActorSystem.spawn(kind === "Plain" ? T.Plain : T.Threaded, options)
    const ask = (request: object) => ActorRef.ask(ref, request as never, { timeout: "2 minutes" })
    const causeOf = (request: object) =>
      Effect.map(Effect.flip(ask(request)), ({ reason }) => Cause.squash(reason.cause))
    const isListed = Effect.map(Receptionist.find(T.key), (found) => found.map((one) => one === ref))

    // `self.ref` is the ref that `spawn` returned, also in listings and topics
    expect(yield* isListed).toEqual([true])
    for (const n of range(60)) {
      yield* n % 3 === 0
        ? Topic.publish(T.topic, new T.Add({ n }))
        : tell(ref, new T.Add({ n }))
    }
    expect(yield* ask(new T.Look())).toEqual({ list: range(60), name: String(ref), isListed: true })

    // the supervision and the asker get the class and the fields of an error
    for (const error of [yield* causeOf(new T.Crash({ isError: true })), errors[0]]) {
      expect([isBoom(error), error.code, error.message]).toEqual([true, 7, "boom"])
    }
    yield* Effect.andThen(tell(ref, new T.Arm()), until(Effect.sync(() => errors.length === 2)))
    const deferred = yield* Effect.forkChild(causeOf(new T.Later()))
    expect(yield* Effect.delay(causeOf(new T.Crash({ isError: false })), 1)).toEqual({ status: 503 })
    expect(yield* Fiber.join(deferred)).toEqual({ status: 503 })
    expect([(yield* ask(new T.Look())).list, yield* isListed]).toEqual([[], [true]])
    expect(letters.map(({ message, reason, to }) => [reason, message._tag, to]))
      .toEqual(["Crash", "Tick", "Crash"].map((tag) => ["poison", tag, ref.address]))

    // a plain object cannot be copied
    expect((yield* Effect.result(ask({ _tag: "Look" }))).failure?._tag).toBe(
      kind === "Plain" ? undefined : "ActorTerminated"
    )

    // a stop by the actor itself drains
    for (const message of [new T.Stop(), ...range(20).map((n) => new T.Add({ n }))]) unsafeTell(ref, message)
    expect((yield* ask(new T.Look())).list).toEqual(range(20))
    expect([(yield* ActorSystem.await(ref)).reason._tag, yield* isListed]).toEqual(["Stopped", []])
  }).pipe(local, Effect.provideService(References.MinimumLogLevel, "None")))
