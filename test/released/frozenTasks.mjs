// The program that has written the stores `COMMIT/tasks`, with `scripts/release-tasks.mjs`. Its Schemas must stay as they are.
// It gets the modules of the release on which it runs.

/**
 * Each attempt calls `work` with the text of its payload, its context, and a function that tells the actor "log" a text. A `Hook`
 * has three attempts, with ten minutes between them, and a `Once` has one.
 */
export const hooks = ({ Actor, DurableActor, DurableActors, Effect, Schedule, Schema, Task }, work) => {
  class Note extends Actor.Message("Note", { text: Schema.String }) {}
  class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
  const Log = DurableActor.make("Log", { messages: [Note, Read], state: Schema.Array(Schema.String), initial: () => [] })
    .on({ Note: (notes, { text }) => [...notes, text], Read: (notes) => Actor.reply(notes, notes) })
  const log = DurableActor.ref(Log, "log")
  const note = (text) => Effect.flatMap(log, DurableActor.tell(new Note({ text }), { once: text }))

  const payload = { text: Schema.String }
  const Hook = Task.make("Hook", { payload, retry: Schedule.max([Schedule.spaced("10 minutes"), Schedule.recurs(2)]) })
  const Once = Task.make("Once", { payload, atMostOnce: true })
  const kinds = [Hook, Once].map((kind) => kind.on(({ text }, context) => work(text, context, note)))
  return { Hook, Once, layer: DurableActors.layer([Log, ...kinds]), notes: Effect.flatMap(log, DurableActor.ask(new Read())) }
}
