// The behaviour of ThreadNeighbours.live.test.ts, with and without a thread.
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorRef from "../../build/src/actor/ActorRef.js"
import * as ActorThread from "../../build/src/actor/ActorThread.js"
import * as Topic from "../../build/src/actor/Topic.js"

export const Said = Actor.Message("Said", { id: Schema.String })
export const Publish = Actor.Message("Publish", { id: Schema.String })
export const Crash = Actor.Message("Crash")
export const Job = Actor.Request("Job", { payload: { to: ActorRef.schema() }, success: Schema.Int })

export const topic = (id) => Topic.make(id, [Said])
const publish = (id) => Effect.as(Topic.publish(topic(id), new Said({ id })), 0)

export const Plain = Actor.make("forwarder", { messages: [Publish, Crash, Job], initial: () => publish("start") })
  .on((self) => ({
    Publish: (_, { id }) => publish(id),
    Crash: () => Effect.die("crash"),
    Job: (state, job) => (self.forward(job.to, job), Actor.later(state))
  }))

export const Threaded = ActorThread.make(import.meta.url, Plain)
