/** Actors that tell full mailboxes: their own, and those of actors that wait for them. */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Actor from "synod/actor/Actor"
import { AskCycle } from "synod/actor/ActorError"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Topic from "synod/actor/Topic"
import { Count, Do, listen, local, pass, type Ref, Say, scribe, settle, type Step } from "./instances.js"

const { ask, tell } = ActorRef
const say = (word: string) => new Say({ word })
const doing = (effect: Effect.Effect<unknown, unknown>) => new Do({ step: (n) => Effect.as(Effect.orDie(effect), n) })
const inASecond = (effect: Effect.Effect<unknown, unknown>) => doing(Effect.delay(effect, "1 second"))
const heard = (journal: ReadonlyArray<string>) => journal.flatMap((line) => line.split(":").slice(1))

const small = (journal: Array<string>, name: string, capacity = 1) =>
  ActorSystem.spawn(scribe(journal, name), { name, mailbox: Mailbox.bounded(capacity) })

/** Lets an actor run an effect in a second, and fills its mailbox of one message meanwhile. */
const fullAndThen = (ref: Ref, effect: Effect.Effect<unknown, unknown>) =>
  Effect.all([tell(ref, inASecond(effect)), settle, tell(ref, say("old"))])

/** Collects the defects of all crashes from here on. */
const crashes = Effect.map(
  listen((system) => system.events),
  (events) => () => events.flatMap(({ cause }) => cause === undefined ? [] : [Cause.squash(cause)])
)

const chainsOf = (defects: ReadonlyArray<unknown>) =>
  defects.map((defect) => defect instanceof AskCycle ? defect.chain.map(({ path }) => path).join(" ") : defect)

describe("law 9: an actor does not wait for its own mailbox", () => {
  const topic = Topic.make("words", [Say])
  const key = Receptionist.key("scribes", scribe([], "any"))
  const routed = (strategy: "round-robin" | "broadcast") => (ref: Ref) =>
    Effect.gen(function*() {
      yield* Receptionist.register(key, ref)
      const router = yield* Router.group(key, { strategy })
      return (message: Say) => tell(router, message)
    })
  const paths = {
    "tell": (ref: Ref) => Effect.succeed((message: Say) => tell(ref, message)),
    "a topic": (ref: Ref) => Effect.as(Topic.subscribe(topic, ref), (message: Say) => Topic.publish(topic, message)),
    "a router": routed("round-robin"),
    "a broadcast": routed("broadcast")
  }

  it.effect.each(Object.entries(paths))("in a handler, through %s", ([, open]) =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const ref = yield* small(journal, "a")
      const send = yield* open(ref)
      yield* fullAndThen(ref, Effect.forEach(["1", "2", "3"], (word) => send(say(word))))
      yield* Effect.forkChild(tell(ref, say("outside")))
      yield* pass("1 second")
      expect(heard(journal)).toEqual(["old", "1", "2", "3", "outside"])
    }).pipe(Effect.scoped, local))

  it.effect("in `initial`", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const behavior = scribe(journal, "a", {
        initial: (_, self) => Effect.as(Effect.forEach(["1", "2", "3"], (word) => tell(self.ref, say(word))), 0)
      })
      yield* Effect.forkChild(ActorSystem.spawn(behavior, { mailbox: Mailbox.bounded(1) }))
      yield* settle
      expect(heard(journal)).toEqual(["1", "2", "3"])
    }).pipe(local))

  it.effect("in the `initial` of a child that it spawns, and in the drain of a child that it stops", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const parent = yield* small(journal, "parent")
      const system = yield* ActorSystem.ActorSystem
      const child = scribe([], "child", { initial: () => Effect.as(tell(parent, say("hello")), 0) })
      const step: Step = (n, self) =>
        Effect.gen(function*() {
          yield* tell(parent, say("own"))
          const ref = yield* Effect.orDie(self.spawn(child))
          yield* tell(ref, inASecond(tell(parent, say("goodbye"))))
          yield* system.stop(ref)
          return n
        })
      yield* tell(parent, new Do({ step }))
      yield* pass("1 second")
      expect(heard(journal)).toEqual(["own", "hello", "goodbye"])
    }).pipe(local))

  it.effect("its background fibers still wait for room", () =>
    Effect.gen(function*() {
      let told = 0
      const ref = yield* small([], "a", 2)
      const produce = Effect.forever(Effect.map(tell(ref, inASecond(Effect.void)), () => told++))
      yield* tell(ref, new Do({ step: (n) => Effect.as(Effect.forkScoped(produce), n) }))
      yield* pass("3 seconds")
      expect(told).toBeLessThanOrEqual(3 + 1 + 2)
      yield* Effect.forkChild(ActorSystem.stop(ref))
      yield* pass("5 seconds")
    }).pipe(local))

  it.effect("law 58: an endless loop of its own messages lets a waiting sender in", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const ref = yield* small(journal, "a")
      const loop: Do = inASecond(Effect.suspend(() => heard(journal).length > 0 ? Effect.void : tell(ref, loop)))
      yield* tell(ref, loop)
      yield* Effect.forkChild(tell(ref, say("outside")))
      yield* Effect.repeat(pass("1 second"), { times: 2 })
      expect(heard(journal)).toEqual(["outside"])
    }).pipe(local))

  it.effect("law 10: its messages exceed the capacity by 65,536 at most, and then the tell dies with the remedy", () =>
    Effect.gen(function*() {
      let told = 0
      const ref = yield* small([], "a", 10)
      const word = say("again")
      yield* tell(ref, doing(Effect.forever(Effect.map(tell(ref, word), () => told++))))
      const { reason } = yield* ActorSystem.await(ref)
      expect(told).toBe(10 + 65_536)
      expect(reason._tag === "Failed" && Cause.pretty(reason.cause)).toMatch(/\/a cannot tell itself.* Say.*`mailbox`/)
    }).pipe(local))
})

describe("law 39: actors that wait for each other", () => {
  const waits = {
    tell: (ref: Ref) => tell(ref, say("new")),
    ask: (ref: Ref) => ask(ref, new Count())
  }

  it.effect.each(
    [["tell", "tell", "tell"], ["ask", "tell", "tell"], ["tell", "tell", "ask"], ["ask", "ask", "tell"]] as const
  )("are reported when they %s, %s and %s", (kinds) =>
    Effect.gen(function*() {
      const defects = yield* crashes
      const refs = yield* Effect.forEach(["a", "b", "c"], (name) => small([], name))
      for (const [index, kind] of kinds.entries()) {
        const wait = waits[kind](refs[(index + 1) % 3]!)
        yield* tell(refs[index]!, doing(Effect.delay(Effect.ignore(wait), 1_000 + index)))
      }
      yield* settle
      for (const [index, kind] of kinds.entries()) if (kind === "tell") yield* tell(refs[(index + 1) % 3]!, say("old"))
      yield* pass("2 seconds")
      expect(chainsOf(defects())).toEqual(["/c /a /b /c"])
      expect(yield* ask(refs[0]!, new Count())).toBeGreaterThanOrEqual(0)
    }).pipe(Effect.scoped, local))

  it.effect("are reported when one of them waits in a broadcast", () =>
    Effect.gen(function*() {
      const defects = yield* crashes
      const topic = Topic.make("words", [Say])
      const [a, slow, b] = yield* Effect.all([small([], "a"), small([], "slow"), small([], "b")])
      yield* Effect.all([Topic.subscribe(topic, slow), Topic.subscribe(topic, b)])
      yield* fullAndThen(a, Topic.publish(topic, say("new")))
      yield* fullAndThen(slow, Effect.sleep("2 seconds"))
      yield* fullAndThen(b, Effect.delay(tell(a, say("new")), "1 second"))
      yield* Effect.repeat(pass("1 second"), { times: 2 })
      expect(chainsOf(defects())).toEqual(["/b /a /b"])
    }).pipe(Effect.scoped, local))

  it.effect("are reported when one of them waits for a spawn", () =>
    Effect.gen(function*() {
      const defects = yield* crashes
      const [a, b] = yield* Effect.all([small([], "a"), small([], "b")])
      const child = scribe([], "child", { initial: () => Effect.as(tell(b, say("new")), 0) })
      yield* fullAndThen(a, ActorSystem.spawn(child, { name: "child" }))
      yield* fullAndThen(b, Effect.delay(tell(a, say("new")), "1 second"))
      yield* Effect.repeat(pass("1 second"), { times: 1 })
      expect(chainsOf(defects())).toEqual(["/b /a /child /b"])
    }).pipe(Effect.scoped, local))

  it.effect("are not reported if one of them has made room in its present batch", () =>
    Effect.gen(function*() {
      const defects = yield* crashes
      const journal: Array<string> = []
      const [a, b] = yield* Effect.all([small(journal, "a"), small([], "b")])
      // a waits for b from the first second on; b makes room after two, and then tells a in its next handler
      yield* fullAndThen(a, tell(b, say("new")))
      yield* Effect.all([tell(b, doing(Effect.sleep("2 seconds"))), settle, tell(b, doing(tell(a, say("back"))))])
      yield* Effect.repeat(pass("1 second"), { times: 1 })
      expect(defects()).toEqual([])
      expect(heard(journal)).toEqual(["old", "back"])
    }).pipe(Effect.scoped, local))

  it.effect("are not reported if a third actor answers the ask", () =>
    Effect.gen(function*() {
      const defects = yield* crashes
      const journal: Array<string> = []
      const [a, c] = yield* Effect.all([small(journal, "a"), small([], "c")])
      const b = yield* ActorSystem.spawn(
        Actor.make("b", { messages: [Count], initial: () => 0 }).on((self) => ({
          Count: (n, request) => {
            self.forward(c, request)
            return Effect.as(tell(a, say("new")), Actor.later(n))
          }
        }))
      )
      yield* tell(c, doing(Effect.sleep("2 seconds")))
      yield* fullAndThen(a, ask(b, new Count()))
      yield* Effect.repeat(pass("1 second"), { times: 1 })
      expect(defects()).toEqual([])
      expect(heard(journal)).toEqual(["old", "new"])
    }).pipe(Effect.scoped, local))
})

describe("a fiber that a handler has forked", () => {
  it.effect("exceeds the capacity if the handler awaits it", () =>
    local(Effect.gen(function*() {
      const journal: Array<string> = []
      const ref = yield* small(journal, "a")
      yield* fullAndThen(ref, Effect.forEach(["x", "y", "z"], (word) => tell(ref, say(word)), { concurrency: 2 }))
      yield* pass("5 seconds")
      expect(heard(journal).toSorted()).toEqual(["old", "x", "y", "z"])
    })))
})
