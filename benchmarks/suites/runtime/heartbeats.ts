/**
 * Five actors that send each other a heartbeat every 100 ms. A message takes 1 to 9 ms. An event is a beat or a message
 * that arrived: 25 for each 100 ms.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { Deterministic } from "synod/lab"
import type { Round } from "../../harness/Suite.js"

class Join extends Actor.Message("Join", { others: Schema.Array(Schema.Any) }) {}
class Beat extends Actor.Message("Beat") {}
class Alive extends Actor.Message("Alive", { beat: Schema.Int }) {}
class Heard extends Actor.Request("Heard", { success: Schema.Int }) {}

type Peer = ActorRef.ActorRef<Alive>

interface State {
  readonly others: ReadonlyArray<Peer>
  readonly beats: number
  readonly heard: number
}

const nodes = 5
const everyMillis = 100
const perBeat = nodes * nodes

/** Beats of one node in a round of `n` events. */
const beatsOf = (n: number): number => Math.floor(n / perBeat)

/** The sum of all beats that all have heard of. */
export const expected = (n: number): string => {
  const beats = beatsOf(n)
  return String(nodes * (nodes - 1) * beats * (beats - 1) / 2)
}

const travel = (node: number, peer: number, beat: number): number => 1 + (node * 7 + peer * 3 + beat * 5) % 9

/**
 * Sends by a timer of JavaScript, from a plain handler; or by a fiber for each message, as a program does that knows
 * Effect alone.
 */
export type Carrier = "timer" | "fiber"

const member = (node: number, beats: number, carrier: Carrier) =>
  Actor.make(`node-${node}`, {
    messages: [Join, Beat, Alive, Heard],
    initial: (): State => ({ others: [], beats: 0, heard: 0 })
  }).on((self) => ({
    Join: (state, { others }) => {
      self.timers.every("beat", everyMillis, new Beat())
      return { ...state, others }
    },
    Beat: (state) => {
      const alive = new Alive({ beat: state.beats })
      const next = { ...state, beats: state.beats + 1 }
      if (next.beats === beats) self.timers.cancel("beat")
      const send = (peer: Peer) => () => void ActorRef.unsafeTell(peer, alive)
      if (carrier === "fiber") {
        return Effect.as(
          Effect.forEach(
            state.others,
            (peer, i) =>
              Effect.forkDetach(Effect.andThen(Effect.sleep(travel(node, i, state.beats)), Effect.sync(send(peer)))),
            {
              discard: true
            }
          ),
          next
        )
      }
      for (const [i, peer] of state.others.entries()) {
        setTimeout(send(peer), travel(node, i, state.beats))
      }
      return next
    },
    Alive: (state, { beat }) => ({ ...state, heard: state.heard + beat }),
    Heard: (state) => Actor.reply(state.heard, state)
  }))

const program = (n: number, carrier: Carrier) =>
  Effect.gen(function*() {
    const beats = beatsOf(n)
    const refs = yield* Effect.forEach(
      Array.from({ length: nodes }, (_, node) => member(node, beats, carrier)),
      (node) => ActorSystem.spawn(node)
    )
    for (const ref of refs) yield* ActorRef.tell(ref, new Join({ others: refs.filter((other) => other !== ref) }))
    yield* Effect.sleep((beats + 1) * everyMillis)
    const heard = yield* Effect.forEach(refs, (ref) => ActorRef.ask(ref, new Heard()))
    return { operations: beats * perBeat, checksum: String(heard.reduce((sum, one) => sum + one, 0)) }
  }).pipe(Effect.provide(ActorSystem.layerLocal()))

export const simulated = (carrier: Carrier) => async () => {
  let seed = 0
  return {
    run: async (n: number): Promise<Round> => {
      const options = { seed: ++seed, maxTurns: Number.POSITIVE_INFINITY, strategy: "random" } as const
      const { exit } = await Effect.runPromise(Deterministic.run(program(n, carrier), options))
      if (exit._tag === "Failure") throw new Error(String(exit.cause))
      return exit.value
    }
  }
}

/** Effect's own clock for tests, moved as far as the shortest way of a message each time. */
export const testClock = async () => {
  return {
    run: (n: number): Promise<Round> =>
      Effect.runPromise(
        Effect.gen(function*() {
          const fiber = yield* Effect.forkChild(program(n, "fiber"))
          for (let i = 0; i < (beatsOf(n) + 2) * 10; i++) yield* TestClock.adjust(Duration.millis(everyMillis / 10))
          return yield* Fiber.join(fiber)
        }).pipe(Effect.provide(TestClock.layer()))
      )
  }
}
