/** Actors whose handlers are the scripts of a test, and hosts whose store, log and processor the test can watch. */
import { Clock, Effect, Layer, Logger, Metric, Schema, Stream } from "effect"
import { Actor, ActorArchive, ActorStore, DurableActor, DurableActors, Network, NodeId } from "synod"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import { Nodes } from "synod/testing"
import * as Clocks from "synod/time/Clocks"
import { it } from "../../simulated.js"
import { ask, tell } from "./bank.js"
import { unpause } from "./stores/archives.js"
import { all } from "./worker.js"

const line = { script: Schema.String, text: Schema.String }
class Ask extends Actor.Request("Ask", { payload: line, success: Schema.String, failure: Schema.String }) {}
class Tell extends Actor.Message("Tell", line) {}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Work extends Actor.Message("Work", line) {}
class Mail extends Actor.Message("Mail", line) {}

/** Each of these turns "script text" into a message or a job. */
export const [request, message, work, mail] = [Ask, Tell, Work, Mail].map((Class) => (words) => {
  const [script, ...text] = words.split(" ")
  return new Class({ script, text: text.join(" ") })
})

const map = (result, f) => Effect.isEffect(result) ? Effect.map(result, f) : f(result)

/**
 * A type whose state is a list of notes. A script gets `self` and a text, and may return an Effect. If its result is a
 * string, that is noted, and is the answer. The script `note` returns its text. A job has no `self`, but its context,
 * and may also return a message.
 */
export const puppet = (name, given = {}, options = {}) => {
  const scripts = { note: (_, text) => text, pass: () => {}, hang: () => Effect.never, ...given }
  const noted = (notes, result) => typeof result === "string" ? [...notes, result] : notes
  const job = ({ script, text }, context) =>
    Effect.suspend(() => {
      const result = scripts[script](context, text)
      return Effect.map(
        Effect.isEffect(result) ? result : Effect.succeed(result),
        (note) => typeof note === "string" ? message(`note ${note}`) : note instanceof Tell ? note : undefined
      )
    })
  return DurableActor.make(name, {
    messages: [Ask, Tell, Read],
    jobs: [Work, Mail],
    state: Schema.Array(Schema.String),
    events: Schema.String,
    initial: () => [],
    ...options
  }).on((self) => ({
    Ask: (notes, { script, text }) =>
      map(scripts[script](self, text), (note) => Actor.reply(typeof note === "string" ? note : "", noted(notes, note))),
    Tell: (notes, { script, text }) => map(scripts[script](self, text), (note) => noted(notes, note)),
    Read: (notes) => Actor.reply(notes, notes)
  }), { Work: job, Mail: job })
}

export const call = (type, id, words, options?) => ask(type, id, request(words), options)
export const post = (type, id, words, options?) => tell(type, id, message(words), options)
export const notes = (type, id) => ask(type, id, new Read())
export const deadLetters = all(DurableActors.deadLetters)

export const range = (length) => Array.from({ length }, (_, i) => i)
export const together = (items, f) => Effect.forEach(items, f, { concurrency: "unbounded" })
/** Gives the answer of a call, or the reason for its failure. */
export const outcomeOf = (effect) =>
  Effect.catch(effect, (error) => Effect.succeed(error.reason ?? error._tag ?? error))

/** Reads a gauge or a counter. All tests share one registry, so the node needs a name of its own. */
export const metric = (node, name, area = "durable") =>
  Effect.map(Metric.snapshot, (all) => {
    const { state } = all.find(({ attributes = {}, id }) =>
      id === `synod_${area}_${name}` && Object.values(attributes).includes(node)
    )
    return state.value ?? state.count
  })

/** Adds the lines of the log to a list. */
export const logInto = (lines) =>
  Logger.layer([Logger.make(({ message }) => void lines.push([message].flat().join(" ")))], { mergeWithExisting: true })

/** A store in memory for all nodes. A commit takes 2 ms. `wrap` changes the store that a node sees. */
const stage = ({ crashes = false, allowsDefect = () => crashes, wrap = (store) => store, ...settings }) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make({ allowsDefect })
    const blank = makeMemory({ node: NodeId.make("store"), network: {}, partitions: 4, ...settings })
    let store = yield* blank
    const log = []
    let spent = 0
    /** `given` is a name, or a node that starts again. */
    const launch = (given, layer) => {
      const name = given.name ?? given
      const commit = (batches) => Effect.delay(store.commit(batches), 2)
      const own = Effect.map(Network.Network, (network) => wrap({ ...store, node: name, network, commit }))
      const busy = Layer.unwrap(
        Effect.map(Clock.Clock, (clock) =>
          Layer.succeed(
            Clock.Clock,
            Clocks.make(
              () => clock.currentTimeMillisUnsafe() + spent,
              () => clock.monotonicTimeNanosUnsafe() + BigInt(spent) * 1_000_000n,
              (duration) => clock.sleep(duration)
            )
          ))
      )
      const ground = Layer.mergeAll(Layer.effect(ActorStore.ActorStore, own), logInto(log), busy)
      const whole = Layer.provide(layer, ground)
      return given === name ? cluster.start(name, whole) : given.restart({ layer: whole })
    }
    const start = (given, layer) => Effect.tap(launch(given, layer), (node) => node.run(DurableActors.ready))
    const copy = (source, isResumed = true) =>
      Effect.gen(function*() {
        const archive = yield* Effect.provideService(all(source), ActorStore.ActorStore, store)
        store = yield* blank
        yield* Effect.provideService(
          ActorArchive.importStream(Stream.fromIterable(archive)),
          ActorStore.ActorStore,
          store
        )
        if (isResumed) yield* unpause(store)
      })
    return {
      cluster,
      store,
      start,
      /** Like `start`, but does not wait until the node is ready. */
      launch,
      host: (name, types, options = {}) => start(name, DurableActors.layer(types, options)),
      caller: (name, types, options = {}) => start(name, DurableActors.layerCaller(types, options)),
      /** Returns the lines of the log that match. */
      logged: (pattern) => log.filter((text) => pattern.test(text)),
      /** Moves the clocks of the nodes, as a handler does that computes. It fires no timer. */
      compute: (millis) => void (spent += millis),
      keys: (table) => keysOf(store, table),
      /** Copies the store into a new and resumed one, on which the later nodes run. Stop all nodes first. */
      restore: copy(ActorArchive.exportStream),
      restorePaused: copy(ActorArchive.exportStream, false),
      /** The same with a backup, which may be taken while the nodes run. */
      restoreBackup: copy(ActorArchive.backupStream())
    }
  })

/** Returns the keys of a table, in all partitions. */
export const keysOf = (store, table) =>
  Effect.map(
    Effect.forEach(range(store.partitions), (partition) => allRows(store, table, partition)),
    (rows) => rows.flat().map(([key]) => key)
  )

/** Runs a generator with a stage. `crashes` allows all defects, and `allowsDefect` some. Other options are for the store. */
export const story = (name, body, { from = 1, maxTurns, seeds = 1, timeout, ...options } = {}) =>
  it.sim(
    name,
    { from, seeds, maxTurns, timeout, allowsDefect: options.allowsDefect },
    Effect.flatMap(stage(options), (given) => Effect.gen(() => body(given)))
  )
