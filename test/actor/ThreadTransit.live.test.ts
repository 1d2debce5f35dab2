/** An actor on a thread and the actors of other nodes. The laws that hold there are in Placements.live.test.ts. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Topic from "synod/actor/Topic"
import type * as Network from "synod/network/Network"
import { isDone } from "./instances.js"
import { a, b, diary, memory, Note, sent, type System, system, told } from "./remoteSupport.js"
import { onThread, spawnThread } from "./threadSupport.js"

const at = (own: System) => Effect.provideService(ActorSystem.ActorSystem, own)
const until = (holds: Effect.Effect<boolean> | (() => boolean)) =>
  Effect.repeat(Effect.isEffect(holds) ? holds : Effect.sync(holds), { until: Boolean, schedule: Schedule.spaced(2) })
const texts = (length: number) => Array.from({ length }, (_, i) => `${i}`)
const tellAll = (ref: ActorRef.ActorRef<Note>, all: ReadonlyArray<string>) =>
  Effect.forEach(all, (text) => ActorRef.tell(ref, new Note({ text })), { discard: true })

/** The node a has a thread. The test decides whether its link to b is busy or broken. */
const stage = Effect.gen(function*() {
  const network = yield* memory({ serialise: true })
  const link = { isBusy: false, isBroken: false, drain: () => {} }
  const join: Network.NetworkService["join"] = (options) =>
    Effect.map(network.join(options), (endpoint) => ({
      ...endpoint,
      reachable: (to) => !link.isBroken && endpoint.reachable(to),
      isBusy: (_, onDrain) => (link.drain = onDrain, link.isBusy)
    }))
  const far = yield* system(network, b, [a])
  const scope = yield* Effect.acquireRelease(Scope.make(), (scope, exit) => Scope.close(scope, exit))
  const near = yield* Scope.provide(system({ ...network, join }, a, [b]), scope)
  const { ref, system: thread } = yield* at(near)(spawnThread)
  /** Returns when the node has received all that the thread has sent. */
  const arrived = Effect.asVoid(thread.await(thread.refAt({ node: a, path: "/nobody", incarnation: 0 })))
  return { far, near, thread, ref, link, arrived, close: Scope.close(scope, Exit.void) }
})
const story = (name: string, run: (given: Effect.Success<typeof stage>) => Generator<never, void>) =>
  it.live(
    name,
    () =>
      Effect.provideService(
        Effect.flatMap(stage, (given) => Effect.gen(() => run(given))),
        References.MinimumLogLevel,
        "None"
      )
  )

class Count extends Actor.Request("Count", { success: Schema.Int }) {}

story("a slow actor of another node slows the thread, and no ask overtakes a tell", function*({ far, thread }) {
  const gate = yield* Latch.make()
  const Slow = Actor.make("slow", { messages: [Note, Count], initial: () => 0 }).on({
    Note: (n) => Effect.as(gate.await, n + 1),
    Count: (n) => Actor.reply(n, n)
  })
  const slow = sent(yield* far.spawn(Slow, { mailbox: Mailbox.bounded(4) }), thread)
  const notes: Array<string> = []
  const other = sent(yield* far.spawn(diary(notes)), thread)
  let count = 0
  const tell = Effect.map(ActorRef.tell(slow, new Note({ text: "" })), () => count++)
  const sender = yield* Effect.forkChild(Effect.replicateEffect(tell, 1_000))
  yield* Effect.andThen(tellAll(other, texts(2_000)), until(() => notes.length === 2_000))
  expect(count).toBeLessThanOrEqual(2 * 128 + 64)
  yield* Effect.andThen(gate.open, Fiber.join(sender))
  expect(yield* Effect.retry(ActorRef.ask(slow, new Count()), { while: ({ _tag }) => _tag === "MailboxFull" }))
    .toBe(1_000)
})

story("a busy link holds the messages of a thread, and nothing overtakes them", function*(given) {
  const { arrived, far, link, ref, thread } = given
  const notes: Array<string> = []
  const Reader = Actor.make("reader", {
    messages: [Note],
    initial: (self) => self.watch(sent(ref, far), () => new Note({ text: "end" }))
  }).on({ Note: (state, { text }) => (notes.push(text), state) })
  const reader = sent(yield* far.spawn(Reader), thread)
  let isAsked = false
  const Counter = Actor.make("counter", { messages: [Count], initial: () => 0 }).on({
    Count: (n) => (isAsked = true, Actor.reply(7, n))
  })
  const counter = sent(yield* thread.spawn(Counter), far)
  yield* far.await(far.refAt({ node: a, path: "/nobody", incarnation: 0 })) // the watch has arrived
  link.isBusy = true
  yield* tellAll(reader, texts(100))
  ActorRef.unsafeTell(reader, new Note({ text: "last" }))
  const asker = yield* Effect.forkChild(ActorRef.ask(counter, new Count()))
  yield* Effect.all([until(() => isAsked), arrived, given.near.stop(ref), Effect.sleep(20)])
  expect([notes, yield* isDone(asker)]).toEqual([[], false])
  link.isBusy = false
  link.drain()
  yield* until(() => notes.length === 102)
  expect([notes, yield* Fiber.join(asker)]).toEqual([[...texts(100), "last", "end"], 7])
})

for (const place of ["near", "far"] as const) {
  story(`a watch on a thread does not overtake the last messages of a ${place} actor`, function*(given) {
    const [own, gate, notes] = [given[place], yield* Latch.make(), [] as Array<string>]
    const writer = yield* own.spawn(diary([]))
    const Reader = Actor.make("reader", { messages: [Note], initial: () => 0 }).on((self) => ({
      Note: (n, { text }) =>
        Effect.flatMap(ActorSystem.ActorSystem, (thread) => {
          if (notes.push(text) === 1) self.watch(sent(writer, thread), () => new Note({ text: "end" }))
          return Effect.as(gate.await, n)
        })
    }))
    const { ref, system: thread } = yield* at(given.near)(
      onThread(Reader, { mailbox: Mailbox.bounded(place === "far" ? 4 : 64) })
    )
    const roundTrip = thread.await(thread.refAt({ ...writer.address, incarnation: 0 }))
    yield* Effect.all([tellAll(sent(ref, own), texts(50)), until(() => notes.length === 1), roundTrip])
    yield* Effect.all([own.stop(writer), roundTrip, gate.open, until(() => notes.length === 51)])
    expect(notes).toEqual([...texts(50), "end"])
  })
}

story("a closing node sends the last messages of its thread, also on a busy link", function*(given) {
  const notes: Array<string> = []
  const reader = sent(yield* given.far.spawn(diary(notes)), given.thread)
  yield* Effect.andThen(tellAll(reader, ["first"]), until(() => notes.length === 1))
  given.link.isBusy = true
  yield* Effect.andThen(tellAll(reader, texts(100)), given.close)
  yield* until(() => notes.length === 101)
})

story("law 70: a broken connection holds the tells and streams of a thread, and fails its asks", function*(given) {
  const { arrived, far, link, thread } = given
  class Numbers extends Actor.StreamRequest("Numbers", { success: Schema.Int }) {}
  const Source = Actor.make("source", { messages: [Numbers, Note, Count], initial: () => 0 }).on({
    Numbers: (n) => Actor.reply(Stream.range(1, 300, 1), n),
    Note: (n) => n + 1,
    Count: (n) => Actor.reply(n, n)
  })
  const source = sent(yield* far.spawn(Source), thread)
  const isBroken = yield* Latch.make()
  const breakOnce = (n: number) =>
    n === 1 ? Effect.sync(() => (link.isBroken = true, isBroken.openUnsafe())) : Effect.void
  const reader = yield* Effect.forkChild(Stream.runCount(Stream.tap(ActorRef.stream(source, new Numbers()), breakOnce)))
  yield* isBroken.await
  expect(told(yield* Effect.exit(ActorRef.ask(source, new Count())))).toBe("! ActorTerminated NodeLost")
  const sender = yield* Effect.forkChild(tellAll(source, texts(300)))
  yield* Effect.delay(arrived, 20)
  expect([yield* isDone(reader), yield* isDone(sender)]).toEqual([false, false])
  link.isBroken = false
  expect(yield* Effect.tap(Fiber.join(reader), Fiber.join(sender))).toBe(300)
  expect(yield* ActorRef.ask(source, new Count())).toBe(300)
})

story("the node between them changes neither a message nor an answer whose classes differ", function*({ far, thread }) {
  const Old = Actor.Request("Swap", {
    payload: { x: Schema.Int, y: Schema.Int },
    success: Schema.Struct({ x: Schema.Int })
  })
  const fields = {
    z: Schema.Int.pipe(
      Schema.withDecodingDefaultType(Effect.succeed(9)),
      Schema.withConstructorDefault(Effect.succeed(9))
    ),
    y: Schema.Int,
    x: Schema.Int
  }
  const New = Actor.Request("Swap", { payload: fields, success: Schema.Struct({ z: Schema.Int, x: Schema.Int }) })
  const Swapper = Actor.make("swapper", { messages: [New], initial: () => 0 }).on({
    Swap: (n, { x, y, z }) => Actor.reply({ z: 0, x: 100 * x + 10 * y + z }, n)
  })
  expect(yield* ActorRef.ask(sent(yield* far.spawn(Swapper), thread), new Old({ x: 1, y: 2 }))).toEqual({ x: 129 })
})

story("threads and nodes share listings and topics, until a thread ends", function*({ far, near, ref, thread }) {
  const [key, topic] = [Receptionist.key("diaries", diary([])), Topic.make("notes", [Note])]
  const all = [thread, (yield* at(near)(spawnThread)).system, (yield* at(thread)(spawnThread)).system, near, far]
  const heard = all.map((): Array<string> => [])
  const refs = yield* Effect.forEach(
    all,
    (own, i) =>
      Effect.tap(
        own.spawn(diary(heard[i]!)),
        (one) => at(own)(Effect.andThen(Topic.subscribe(topic, one), Receptionist.register(key, one)))
      )
  )
  const lists = (own: System, length: number) =>
    until(Effect.map(own.receptionist.find(key), (found) => found.length === length))
  for (const [i, own] of all.entries()) {
    yield* Effect.andThen(lists(own, 5), at(own)(Topic.publish(topic, new Note({ text: `${i}` }))))
  }
  yield* until(() => heard.flat().length >= 25)
  expect(heard.map((one) => one.toSorted())).toEqual(all.map(() => texts(5)))

  const watcher = yield* Effect.forkChild(far.await(sent(refs[0]!, far)))
  yield* Effect.andThen(Effect.yieldNow, far.await(far.refAt({ ...refs[0]!.address, incarnation: 0 })))
  yield* near.stop(ref)
  expect((yield* Fiber.join(watcher)).reason._tag).toBe("Stopped")
  yield* Effect.forEach([all[1]!, near, far], (own) => lists(own, 3))
})

story("what a thread tells a node without a connection is a dead letter on its own node", function*(given) {
  const { arrived, link, near, thread } = given
  const reasons: Array<string> = []
  yield* Effect.forkScoped(
    Stream.runForEach(
      near.deadLetters,
      ({ message, reason, to }) => Effect.sync(() => reasons.push(`${reason} ${(message as Note)._tag} ${to.node}`))
    )
  )
  const nobody = thread.refAt({ node: "c", path: "/diary", incarnation: 1 }) as ActorRef.ActorRef<Note>
  link.isBroken = true
  yield* Effect.all([arrived, tellAll(nobody, texts(300)), arrived])
  expect(reasons).toEqual(texts(300).map(() => "unreachable Note c"))
})
