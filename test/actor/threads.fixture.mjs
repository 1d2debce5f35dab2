// The behaviours of Threads.live.test.ts. Each of their threads loads this module.
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import process from "node:process"
import { threadId } from "node:worker_threads"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorRef from "../../build/src/actor/ActorRef.js"
import * as ActorThread from "../../build/src/actor/ActorThread.js"

const ref = ActorRef.schema()
export const Event = Actor.Message("Event", { text: Schema.String })
export const Report = Actor.Message("Report", { to: ref })
export const Add = Actor.Message("Add", { n: Schema.Int })
export const Pass = Actor.Message("Pass", { route: Schema.Array(ref) })
export const End = Actor.Message("End", { by: Schema.Literals(["throw", "exit", "uncaught", "stop", "timer"]) })
export const Open = Actor.Message("Open")
export const Where = Actor.Request("Where", {
  success: Schema.Struct({ thread: Schema.Int, sum: Schema.Int, self: ref })
})
export const Spin = Actor.Request("Spin", { payload: { millis: Schema.Number }, success: Schema.Void })
export const Die = Actor.Request("Die", { success: Schema.Void })
export const Refuse = Actor.Request("Refuse", { success: Schema.Void, failure: Schema.String })
export const Later = Actor.Request("Later", { success: Schema.String })
export const Numbers = Actor.StreamRequest("Numbers", { success: Schema.Int })

const say = ({ to }, text) => Effect.sync(() => to && ActorRef.unsafeTell(to, new Event({ text })))

export const Worker = ActorThread.make(
  import.meta.url,
  Actor.make("worker", {
    messages: [Report, Add, Pass, End, Open, Where, Spin, Die, Refuse, Later, Numbers],
    initial: () => Effect.acquireRelease(Effect.sync(() => ({ sum: 0, owed: [] })), (state) => say(state, "released")),
    stopping: (state, reason) => say(state, `stopping ${reason._tag}`)
  }).on((self) => ({
    Report: (state, { to }) => Object.assign(state, { to }),
    Add: (state, { n }) => Object.assign(state, { sum: state.sum + n }),
    Pass: (state, { route: [next, ...route] }) =>
      Effect.as(ActorRef.tell(next, route.length > 0 ? new Pass({ route }) : new Event({ text: "passed" })), state),
    End: (state, { by }) => {
      if (by === "throw") throw new TypeError("thrown")
      if (by === "exit") process.exit(7)
      if (by === "stop") self.stop()
      if (by === "timer") self.timers.once("crash", 5, new End({ by: "throw" }))
      if (by === "uncaught") setTimeout(() => Promise.reject(new Error("uncaught")), 5)
      return state
    },
    Open: (state) => (state.owed.forEach((later) => self.reply(later, Exit.succeed("opened"))), state),
    Where: (state) => Actor.reply({ thread: threadId, sum: state.sum, self: self.ref }, state),
    Spin: (state, { millis }) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis) // blocks the thread like a computation
      return Actor.reply(undefined, state)
    },
    Die: () => process.exit(7),
    Refuse: () => Effect.fail("no"),
    Later: (state, later) => (state.owed.push(later), Actor.later(state)),
    Numbers: (state) => Actor.reply(Stream.range(1, 200, 10), state)
  }))
)

export const Broken = ActorThread.make(
  import.meta.url,
  Actor.make("broken", { messages: [], initial: () => Effect.fail(new Error("no database")) }).on({})
)
