/**
 * Local actors whose mailboxes are full or not yet empty.
 *
 * - An actor that tells itself messages under load handles all messages, and those of each sender in order.
 * - A ring of actors that tell and ask each other never hangs. `AskCycle` names only actors that wait.
 * - A closing system handles all messages if it has the time. Otherwise one warning counts the rest.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import { AskCycle } from "../../../../src/actor/ActorError.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import * as Receptionist from "../../../../src/actor/Receptionist.js"
import * as Router from "../../../../src/actor/Router.js"
import * as Topic from "../../../../src/actor/Topic.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { Note } from "./cast.js"

const cycleFound = "actors: a cycle of full mailboxes is reported"
const stopDrops = "actors: a closing system drops messages"

export const rareEvents = [cycleFound, stopDrops]

/** Makes its receiver pass it on `hops` times. */
class Pass extends Actor.Request("Pass", { payload: { hops: Schema.Int }, success: Schema.Void }) {}

/** Runs in a system of its own, whose close ends whatever a violation has left. */
const alone = Effect.provide(ActorSystem.layerLocal({ shutdown: 10 }))

const briefly = (draws: Draws): Effect.Effect<void> =>
  draws.chance(0.5) ? Effect.void : Effect.sleep(draws.between(1, 3))

/** Waits until no work is open, and reports a standstill. It counts polls, because the node may be paused. */
const untilDone = (run: Run, property: string, work: { open: number; done: number }): Effect.Effect<void> =>
  Effect.gen(function*() {
    let stillPolls = 0
    while (work.open > 0) {
      const { done } = work
      yield* Effect.sleep(10)
      stillPolls = work.done === done ? stillPolls + 1 : 0
      if (stillPolls === 20) return run.violation(property, `${work.open} messages are not handled`)
    }
  })

export const tellItself = (run: Run, draws: Draws): Effect.Effect<void> =>
  alone(Effect.scoped(Effect.gen(function*() {
    const work = { open: 0, done: 0 }
    const sent = [0, 0, 0]
    const handled = [0, 0, 0]
    const notes = (sender: number, count: number) => {
      work.open += count
      return Array.from({ length: count }, () => new Note({ sender, number: sent[sender]!++, millis: 0 }))
    }

    const topic = Topic.make("own", [Note])
    const key: Receptionist.Key<Note> = { id: "own", messages: [Note] }
    const router = yield* Router.group(key, { strategy: draws.pick(["round-robin", "broadcast"]) })
    const tellOwn = (ref: ActorRef.ActorRef<Note>) =>
      Effect.forEach(
        notes(0, draws.between(0, 5)),
        (note) => draws.pick([ActorRef.tell(ref, note), ActorRef.tell(router, note), Topic.publish(topic, note)])
      )
    const behavior = Actor.make("soliloquist", {
      messages: [Note],
      initial: ({ ref }) =>
        Effect.as(Effect.all([Receptionist.register(key, ref), Topic.subscribe(topic, ref), tellOwn(ref)]), null)
    }).on((self) => ({
      *Note(state, { number, sender }) {
        if (number !== handled[sender]!++) run.violation("own messages keep their order", `${number} of ${sender}`)
        yield* briefly(draws)
        if (sender > 0) yield* tellOwn(self.ref)
        work.open--
        work.done++
        return state
      }
    }))

    const spawn = yield* Effect.forkChild(ActorSystem.spawn(behavior, { mailbox: Mailbox.bounded(draws.size(1, 4)) }))
    for (const sender of [1, 2]) {
      const load = notes(sender, draws.between(1, 8))
      yield* Effect.forkChild(
        Effect.flatMap(Fiber.join(spawn), (ref) => Effect.forEach(load, (note) => ActorRef.tell(ref, note)))
      )
    }
    yield* untilDone(run, "no actor waits for its own mailbox", work)
  }))).pipe(Effect.orDie)

export const waitInRing = (run: Run, draws: Draws): Effect.Effect<void> =>
  alone(Effect.gen(function*() {
    const work = { open: 0, done: 0 }
    const size = draws.between(2, 4)
    const refs: Array<ActorRef.ActorRef<Pass>> = []
    const waiting = new Set<number>()

    const onDefect = (defect: unknown) => {
      work.open--
      if (defect instanceof AskCycle && defect.chain.length === size + 1 && waiting.size === size) run.count(cycleFound)
      else run.violation("a reported cycle is real", `${String(defect)}, while ${waiting.size} of ${size} actors wait`)
    }
    const passOn = (to: ActorRef.ActorRef<Pass>, pass: Pass) =>
      draws.chance(0.8)
        ? ActorRef.tell(to, pass)
        : Effect.catch(ActorRef.ask(to, pass, { timeout: Infinity }), () => Effect.sync(() => work.open--))
    const member = (index: number) =>
      Actor.make("member", { messages: [Pass], initial: () => null }).on({
        *Pass(state, { hops }) {
          yield* briefly(draws)
          if (hops > 0) {
            work.open++
            waiting.add(index)
            yield* Effect.catchDefect(
              passOn(refs[(index + 1) % size]!, new Pass({ hops: hops - 1 })),
              (defect) => Effect.sync(() => onDefect(defect))
            )
            waiting.delete(index)
          }
          work.open--
          work.done++
          return Actor.reply(undefined, state)
        }
      })

    for (let index = 0; index < size; index++) {
      refs.push(yield* ActorSystem.spawn(member(index), { mailbox: Mailbox.bounded(draws.between(1, 2)) }))
    }
    for (const ref of refs) {
      const load = Array.from({ length: draws.between(1, 5) }, () => new Pass({ hops: draws.between(1, 3) }))
      work.open += load.length
      yield* Effect.forkChild(Effect.forEach(load, (pass) => ActorRef.tell(ref, pass)))
    }
    yield* untilDone(run, "a cycle of waiting actors is reported", work)
  })).pipe(Effect.orDie)

export const closeWithMessages = (run: Run, draws: Draws): Effect.Effect<void> =>
  Effect.gen(function*() {
    const shutdown = draws.pick([Infinity, draws.size(1, 30)])
    const hangs = shutdown < Infinity && draws.chance(0.3)
    const refs: Array<ActorRef.ActorRef<Pass>> = []
    let open = 0
    const send = (hops: number): void => {
      open++
      ActorRef.unsafeTell(draws.pick(refs), new Pass({ hops }))
    }
    const behavior = Actor.make("relay", { messages: [Pass], initial: () => null }).on({
      Pass: (state, { hops }) =>
        Effect.map(hangs && draws.chance(0.1) ? Effect.sleep("1 hour") : briefly(draws), () => {
          if (hops > 0) send(hops - 1)
          open--
          return Actor.reply(undefined, state)
        })
    })

    const counts: Array<number> = []
    const logger = Logger.make(({ message }) => {
      const parts = [...String(message).matchAll(/has (?:dropped|refused) (\d+) message/g)]
      if (parts.length > 0) counts.push(parts.reduce((sum, [, count]) => sum + Number(count), 0))
    })
    yield* Effect.gen(function*() {
      for (let left = draws.between(1, 4); left > 0; left--) refs.push(yield* ActorSystem.spawn(behavior, { shutdown }))
      for (let left = draws.size(1, 20); left > 0; left--) send(draws.between(0, 3))
    }).pipe(
      Effect.provide(ActorSystem.layerLocal()),
      Effect.provide(Logger.layer([logger], { mergeWithExisting: true })),
      Effect.orDie
    )
    yield* Effect.sleep(1) // the warning has a fiber of its own

    if (open > 0) run.count(stopDrops)
    if (open > 0 && shutdown === Infinity) run.violation("a clean stop handles all messages", `${open} are left`)
    // a handler that is interrupted just after its last step counts as dropped
    const [counted = 0] = counts
    if (counts.length > 1 || counted < open || counted > open + refs.length) {
      run.violation("a clean stop counts what it drops", `${open} are dropped, and the warnings say [${counts}]`)
    }
  })
