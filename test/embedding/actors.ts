/** Actors that run whatever a test gives them, and the layers of one node in memory. */
import { Effect, Layer, Schema } from "effect"
import { Actor, ActorRef, ActorStore, ActorSystem, DurableActor, DurableActors, Network, Raft, Storage } from "synod"

export class Run extends Actor.Request("Run", { success: Schema.Unknown }) {}
export class Poke extends Actor.Message("Poke") {}

/** A plain actor that answers with the result of `work`. */
export const plain = (work: (self) => Effect.Effect<unknown, unknown, unknown>) =>
  Actor.make("plain", { messages: [Run, Poke], initial: () => 0 }).on((self) => ({
    Run: (n) => Effect.map(Effect.orDie(work(self)), (result) => Actor.reply(result, n)),
    Poke: (n) => Effect.as(Effect.orDie(work(self)), n)
  }))

export const run = (ref) => ActorRef.ask(ref, new Run(), { timeout: "1 minute" })

export class Step extends Actor.Request("Step", { success: Schema.Void }) {}
export class Chain extends Actor.Request("Chain", { success: Schema.Void }) {}
class Sent extends Actor.Message("Sent") {}
class Due extends Actor.Message("Due") {}
class Job extends Actor.Message("Job") {}
class Done extends Actor.Message("Done") {}

/** The places at which a `Chain` leads to work. */
export const places = ["handler", "job", "reminder", "result", "send"]

/** A durable actor that runs `work`. A `Step` runs it once, and a `Chain` in each of the `places`. */
export const durable = (work: (place: string, self?) => Effect.Effect<unknown, unknown, unknown>, name = "Durable") => {
  const type = DurableActor.make(name, {
    messages: [Step, Chain, Sent, Due, Done],
    jobs: [Job],
    state: Schema.Int,
    events: Schema.Int,
    initial: () => 0
  })
  return type.on((self) => ({
    Step: (n) => Effect.as(Effect.orDie(work("handler", self)), Actor.reply(undefined, n + 1)),
    Chain: (n) => {
      self.send(type, "other", new Sent())
      self.run(new Job())
      self.remind("due", { after: 1 }, new Due())
      return Effect.as(work("handler"), Actor.reply(undefined, n))
    },
    Sent: (n) => Effect.as(work("send"), n),
    Due: (n) => Effect.as(work("reminder"), n),
    Done: (n) => Effect.as(work("result"), n)
  }), { Job: () => Effect.as(work("job"), new Done()) })
}

export const ask = (type, id: string, message, options?) =>
  Effect.flatMap(DurableActor.ref(type, id), (ref) => DurableActor.ask(ref, message, options))

export const hosting = (types, options = {}) =>
  Layer.provide(
    DurableActors.layer(types, { timeout: "1 minute", ...options }),
    ActorStore.layerMemoryWith({ partitions: 2 })
  )

export const inMemory = () => Layer.merge(Network.layerMemory(), Storage.layerMemory)

export const onRaft = (layer) =>
  layer.pipe(Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })), Layer.provide(inMemory()))

/** Starts two actor systems, and returns the ref that one has of an actor of the other. */
export const remote = (behavior, options = {}, spawnOptions = {}) =>
  Effect.gen(function*() {
    const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory({ serialise: true })))
    const [here, there] = yield* Effect.forEach(["a", "b"], (node) =>
      Effect.flatMap(
        Layer.build(Layer.provide(ActorSystem.layer({ node, ...options }), network)),
        (services) => Effect.provide(ActorSystem.ActorSystem, services)
      ))
    return here.refAt((yield* there.spawn(behavior, spawnOptions)).address)
  })

export const until = (isDone: () => boolean): Effect.Effect<void> =>
  Effect.suspend(() => isDone() ? Effect.void : Effect.andThen(Effect.sleep(2), until(isDone)))
