// A program whose root group gives up. The argument says where it calls `supervise`.
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import process from "node:process"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorRef from "../../build/src/actor/ActorRef.js"
import * as ActorSystem from "../../build/src/actor/ActorSystem.js"
import * as Supervision from "../../build/src/actor/Supervision.js"

const Break = Actor.Message("Break")
const Disk = Actor.make("Disk", { messages: [Break], initial: () => 0 }).on({
  Break: () => Effect.delay(Effect.die(new Error("the disk is gone")), 10)
})
const groupOf = (id, behavior) =>
  Supervision.group({ strategy: "one-for-one", intensity: 0, children: [{ id, behavior }] })

const start = Effect.flatMap(
  ActorSystem.supervise(groupOf("storage", groupOf("disk", Disk)), { name: "app" }),
  ({ children }) => ActorRef.tell(children.storage.children.disk, new Break())
)
const programs = {
  "main": Effect.scoped(Effect.andThen(start, Effect.never)),
  "layer": Layer.launch(Layer.effectDiscard(start)),
  "merged layer": Layer.launch(Layer.mergeAll(Layer.effectDiscard(start), Layer.effectDiscard(Effect.void)))
}
NodeRuntime.runMain(Effect.provide(programs[process.argv[2]], ActorSystem.layerLocal()))
