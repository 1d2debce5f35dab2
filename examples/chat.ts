// A chat room as a durable actor. It publishes each line, and closes itself when nobody has spoken for a while.
import { Console, Effect, Layer, Schema, Stream } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"

class Say extends Actor.Message("Say", { name: Schema.String, text: Schema.String }) {}
class Close extends Actor.Message("Close") {}

const Room = DurableActor.make("Room", {
  messages: [Say],
  private: [Close],
  state: Schema.Int,
  events: Schema.String,
  initial: () => 0
}).on((self) => ({
  Say: (lines, { name, text }) => {
    self.publish(`${name}: ${text}`)
    self.remind("silence", { after: "1 second" }, new Close()) // replaces the reminder of the last line
    return lines + 1
  },
  Close: (lines) => {
    self.publish(`${self.id} closes after ${lines} lines`)
    self.delete()
    return lines
  }
}))

const program = Effect.gen(function*() {
  const room = yield* DurableActor.ref(Room, "lobby")
  yield* DurableActor.tell(room, new Say({ name: "ann", text: "hello" }))
  yield* DurableActor.tell(room, new Say({ name: "bob", text: "hi" }))
  const lines = Stream.takeUntil(DurableActor.events(room, { after: 0 }), ({ event }) => event.includes("closes"))
  yield* Stream.runForEach(lines, ({ event, number }) => Console.log(number, event))
})

await Effect.runPromise(Effect.provide(program, Layer.provide(DurableActors.layer([Room]), ActorStore.layerMemory)))
/* prints
1 ann: hello
2 bob: hi
3 lobby closes after 2 lines
*/
