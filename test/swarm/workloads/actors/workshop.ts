/**
 * A supervised group of clerks, whose members crash while they have work. A clerk stashes its work until a timer opens
 * it, and answers from the background. Each note is handled or is a dead letter, and each ask ends before its timeout.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { Run } from "../../Workload.js"
import { together } from "../callers.js"
import { Echo, Note, Quit } from "./cast.js"

class Open extends Actor.Message("Open") {}

class Done {
  readonly _tag = "Done"
  constructor(readonly request: Echo) {}
}

const clerk = (opensAfter: number, onNote: (note: Note) => void) =>
  Actor.make("clerk", {
    messages: [Note, Echo, Quit],
    private: [Open, Done],
    initial: (self): boolean => (self.timers.every("open", opensAfter, new Open()), false)
  }).on((self) => ({
    Open: () => {
      self.timers.cancel("open")
      self.unstashAll()
      return true
    },
    Note: (isOpen, note) => {
      if (isOpen || !self.unsafeStash(note)) onNote(note)
      return isOpen
    },
    Echo: (isOpen, request) =>
      !isOpen && self.unsafeStash(request)
        ? Actor.later(isOpen)
        : Effect.as(self.pipe(Effect.sleep(opensAfter), () => new Done(request)), Actor.later(isOpen)),
    Done: (isOpen, { request }) => {
      self.reply(request, Exit.succeed(request.text))
      return isOpen
    },
    Quit: (isOpen, { crashes }) => {
      if (crashes) throw new Error(injected)
      self.stop()
      return isOpen
    }
  }))

export const workshop = (run: Run, sender: number, draws: Draws): Effect.Effect<void, never, ActorSystem.ActorSystem> =>
  Effect.scoped(Effect.gen(function*() {
    const system = yield* ActorSystem.ActorSystem
    const { tempo } = run.configuration
    const open = new Set<number>()
    const account = ({ number }: Note) =>
      void (number === 0 || open.delete(number) ||
        run.violation("at most once", `note ${number} of a clerk was counted twice`))
    yield* Effect.forkScoped(
      Stream.runForEach(
        system.deadLetters,
        ({ message }) => Effect.sync(() => message instanceof Note && message.sender === sender && account(message))
      )
    )
    yield* Effect.sleep(1)
    const child = <const Id extends string>(id: Id) => ({
      id,
      behavior: clerk(draws.size(1, tempo / 2), account),
      restart: draws.pick(["permanent", "transient", "temporary"]),
      mailbox: Mailbox.bounded(draws.size(1, 16), draws.pick(["suspend", "drop-newest", "drop-oldest", "fail"]))
    })
    const { children, ref } = yield* Effect.orDie(system.spawnGroup(Supervision.group({
      strategy: draws.pick(["one-for-one", "one-for-all", "rest-for-one"]),
      children: [child("first"), child("second"), child("third")],
      intensity: draws.between(0, 4),
      backoff: draws.pick([undefined, Schedule.spaced(draws.size(1, tempo / 4))])
    })))
    let notes = 0
    const next = () => (open.add(++notes), new Note({ sender, number: notes, millis: 0 }))
    const step = Effect.suspend(() => {
      const one = draws.pick(Object.values(children))
      const text = `job ${draws.between(1, 1_000)}`
      const ask = Effect.match(ActorRef.ask(one, new Echo({ text, fails: false }), { timeout: "1 hour" }), {
        onSuccess: (answer) => answer === text || run.violation("an ask gets its own answer", `${answer} for ${text}`),
        onFailure: () => false
      })
      return draws.pick<Effect.Effect<unknown, unknown>>([
        ask,
        Effect.timeout(ask, draws.size(1, tempo / 2)),
        Effect.suspend(() => ActorRef.tell(one, next())),
        Effect.sync(() => ActorRef.unsafeTell(one, next())),
        Stream.run(
          Stream.map(Stream.range(0, 3), () => new Note({ sender: 0, number: 0, millis: 0 })),
          ActorRef.sink(one)
        ),
        ActorRef.tell(one, new Quit({ crashes: draws.chance(0.7) }))
      ]).pipe(Effect.ignore, Effect.delay(draws.size(1, tempo / 4)))
    })
    yield* together(Effect.replicate(Effect.repeat(step, { times: draws.between(1, 5) }), 3)).pipe(
      Effect.andThen(system.stop(ref))
    )
    yield* Effect.sleep(tempo)
    if (open.size > 0) run.violation("a note is handled or reported", `the notes ${[...open]} of clerks have vanished`)
  }))
