// The behaviour of ThreadLaws.live.test.ts, with and without a thread.
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorThread from "../../build/src/actor/ActorThread.js"
import * as Receptionist from "../../build/src/actor/Receptionist.js"
import * as Topic from "../../build/src/actor/Topic.js"

export class Boom extends RangeError {
  code = 7
}
class Hidden extends Boom {}

export const Add = Actor.Message("Add", { n: Schema.Int })
export const Stop = Actor.Message("Stop")
export const Arm = Actor.Message("Arm")
export const Crash = Actor.Request("Crash", { payload: { isError: Schema.Boolean }, success: Schema.Void })
export const Later = Actor.Request("Later", { success: Schema.Void })
export const Look = Actor.Request("Look", {
  success: Schema.Struct({ list: Schema.Array(Schema.Int), name: Schema.String, isListed: Schema.Boolean })
})
const Tick = Actor.Message("Tick")

export const key = { id: "twins", messages: [] }
export const topic = Topic.make("twins", [Add])

export const Plain = Actor.make("twin", {
  messages: [Add, Stop, Arm, Crash, Later, Look],
  private: [Tick],
  initial: (self) => Effect.map(Effect.zip(Receptionist.register(key, self.ref), Topic.subscribe(topic, self.ref)), () => [])
}).on((self) => ({
  Add: (list, { n }) => [...list, n],
  Stop: (list) => (self.stop(), list),
  Arm: (list) => (self.timers.once("tick", 1, new Tick()), list),
  Tick: () => Effect.die(new Boom("tick")),
  Crash: (_, { isError }) => Effect.die(isError ? new Hidden("boom") : { status: 503 }),
  Later: (list) => Actor.later(list),
  Look: (list) =>
    Effect.map(
      Receptionist.find(key),
      ([found]) => Actor.reply({ list, name: String(self.ref), isListed: found === self.ref }, list)
    )
}))

export const Threaded = ActorThread.make(import.meta.url, Plain)
