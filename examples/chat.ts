// A chat room as a durable actor. It publishes each line, and keeps a history that can be paged. It closes itself when
// nobody has spoken for a while.
import { Console, Effect, Layer, References, Schema, Stream } from "effect"
import { Actor, ActorNode, ClusterNode, DurableActor, Storage } from "synod"

class Say extends Actor.Message("Say", { name: Schema.String, text: Schema.String }) {}
class History extends Actor.Request("History", {
  payload: { before: Schema.UndefinedOr(Schema.Int) },
  success: Schema.Array(Schema.Struct({ number: Schema.Int, line: Schema.String }))
}) {}
class Close extends Actor.Message("Close") {}

const Room = DurableActor.make("Room", {
  messages: [Say, History],
  private: [Close],
  state: Schema.Int,
  collections: { history: DurableActor.map(Schema.Int, Schema.String) },
  events: Schema.String,
  initial: () => 0
}).on((self) => ({
  Say: (lines, { name, text }) => {
    const line = `${name}: ${text}`
    self.collections.history.set(self.publish(line), line) // under the number of its event
    self.remind("silence", { after: "1 second" }, new Close()) // replaces the reminder of the last line
    return lines + 1
  },
  *History(lines, { before }) {
    const rows = yield* self.collections.history.range({ before, reverse: true, limit: 2 })
    return Actor.reply(rows.map(([number, line]) => ({ number, line })), lines)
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
  yield* DurableActor.tell(room, new Say({ name: "ann", text: "bye" }))

  const latest = yield* DurableActor.ask(room, new History({ before: undefined }))
  const earlier = yield* DurableActor.ask(room, new History({ before: latest.at(-1)?.number }))
  for (const page of [latest, earlier]) yield* Console.log("page:", page.map(({ line }) => line).join(" | "))

  // the events continue where the history ends
  const news = DurableActor.events(room, { after: latest[0]?.number })
  yield* Stream.runForEach(Stream.take(news, 1), ({ event, number }) => Console.log(number, event))
})

const main = Layer.provide(ActorNode.layer([Room]), ClusterNode.layer({ storage: Storage.layerMemory }))
await Effect.runPromise(Effect.provideService(Effect.provide(program, main), References.MinimumLogLevel, "Warn"))
/* prints
page: ann: bye | bob: hi
page: ann: hello
4 lobby closes after 3 lines
*/
