/** A room whose job streams words. Its state is the list of the words that it has handled. */
import { Effect, Schema, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { actorKey, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { ask, tell } from "./bank.js"
import { range } from "./stage.js"

export class Start extends Actor.Message("Start") {}
class Stop extends Actor.Message("Stop") {}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Word extends Actor.Message("Word", { text: Schema.String }) {}
class Speak extends Actor.Message("Speak") {}

export const word = (text) => new Word({ text })

export const wordsOf = (prefix, count) => range(count).map((i) => `${prefix}${i}`)

/** Emits a word after each pause. */
export const spoken = (texts, millis = 20) =>
  Stream.mapEffect(Stream.fromIterable(texts), (text) => Effect.as(Effect.sleep(millis), word(text)))

/** `onWord` may return an Effect. A word is noted by its first 20 characters. */
export const roomOf = (speak, { onWord = (_self, _text) => undefined, ...options } = {}) =>
  DurableActor.make("Room", {
    messages: [Start, Stop, Read],
    private: [Word],
    jobs: [Speak],
    jobOptions: { Speak: { onGiveUp: (_, cause) => word(`given up: ${cause}`) } },
    state: Schema.Array(Schema.String),
    initial: () => [],
    ...options
  }).on((self) => ({
    Start: (words) => {
      self.run(new Speak(), { name: "speech" })
      return words
    },
    Stop: (words) => {
      self.cancelJob("speech")
      return [...words, "stop"]
    },
    Read: (words) => Actor.reply(words, words),
    Word: (words, { text }) => {
      const next = [...words, text.startsWith("given up") ? text : text.slice(0, 20)]
      const result = onWord(self, text)
      return Effect.isEffect(result) ? Effect.as(result, next) : next
    }
  }), { Speak: speak })

const Room = roomOf(() => Stream.empty)

export const start = tell(Room, "x", new Start())
export const stop = tell(Room, "x", new Stop())
export const read = ask(Room, "x", new Read())

/** Gives the name of the host that owns the room. */
export const ownerIn = (store) =>
  Effect.map(
    store.coordinate([], []),
    ({ partitions }) => partitions[partitionOf(actorKey("Room", "x"), 4)].owner.split(":").at(-1)
  )

/** Gives the rows that jobs have in the store. */
export const jobRows = ({ keys }) =>
  Effect.zipWith(
    keys("jobs"),
    keys("counters"),
    (jobs, notes) => [...jobs, ...notes.filter((key) => /^~(job|position|failures)/.test(key))]
  )
