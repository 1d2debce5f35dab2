// The actors of Placements.live.test.ts. In a worker thread, this module also runs their node.
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"
import * as Schedule from "effect/Schedule"
import * as References from "effect/References"
import * as Layer from "effect/Layer"
import { workerData } from "node:worker_threads"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorRef from "../../build/src/actor/ActorRef.js"
import * as ActorSystem from "../../build/src/actor/ActorSystem.js"
import * as Mailbox from "../../build/src/actor/Mailbox.js"
import * as Receptionist from "../../build/src/actor/Receptionist.js"
import * as Router from "../../build/src/actor/Router.js"
import * as Supervision from "../../build/src/actor/Supervision.js"
import * as Topic from "../../build/src/actor/Topic.js"
import * as Network from "../../build/src/network/Network.js"

const ref = ActorRef.schema()
const request = (tag, success, payload = {}, failure = undefined) => Actor.Request(tag, { payload, success, failure })

export class Refused extends Schema.TaggedError()("Refused", { why: Schema.String }) {}

/** What a subject sends to the test. The test answers `Pass` when it lets a handler continue. */
export const Event = Actor.Message("Event", { text: Schema.String })
export const Pass = request("Pass", Schema.Void)

export const Add = Actor.Message("Add", { n: Schema.Int })
export const Boom = Actor.Message("Boom")
export const Halt = Actor.Message("Halt")
export const Block = Actor.Message("Block")
export const Open = Actor.Message("Open")
export const Toggle = Actor.Message("Toggle", { ref })
export const Watch = Actor.Message("Watch", { ref })
export const Unwatch = Actor.Message("Unwatch", { ref })
export const Arm = Actor.Message("Arm", { text: Schema.String })
export const Unknown = Actor.Message("Unknown")
export const List = request("List", Schema.Array(Schema.Int))
export const Refs = request("Refs", Schema.Array(ref))
export const Who = request("Who", ref)
export const Refuse = request("Refuse", Schema.Void, { why: Schema.String }, Refused)
export const Break = request("Break", Schema.Void)
export const Later = request("Later", Schema.String)
export const Stashed = request("Stashed", Schema.Void, { n: Schema.Int })
export const Endless = request("Endless", Schema.Void)
export const Via = request("Via", ref, { route: Schema.Array(ref), hop: Schema.optional(Schema.Literals(["never", "crash"])) }, Refused)
export const Call = request("Call", Schema.String, { ref })
export const Subscribe = request("Subscribe", Schema.Void, { topic: Schema.String })
export const Unsubscribe = request("Unsubscribe", Schema.Void, { topic: Schema.String })
export const Register = request("Register", Schema.Void, { key: Schema.String })
export const Produced = request("Produced", Schema.Int)
export const Numbers = Actor.StreamRequest("Numbers", {
  payload: { to: Schema.Int, fails: Schema.Boolean },
  success: Schema.Int,
  failure: Refused
})
export const Blobs = Actor.StreamRequest("Blobs", { payload: { count: Schema.Int }, success: Schema.Uint8Array })
/** Like `Add`, but the later numbers take time. So a window of them waits when their sender is done. */
export const Result = Actor.Message("Result", { n: Schema.Int })
/** Watches an actor. Its termination adds a 0. */
export const Follow = request("Follow", Schema.Void, { ref })
const Private = Actor.Message("Private", { text: Schema.String })

const told = [Add, Boom, Halt, Block, Open, Toggle, Watch, Unwatch, Arm, Result]
const asked = [List, Refs, Who, Refuse, Break, Later, Stashed, Endless, Via, Call, Subscribe, Register, Produced]
export const messages = [...told, ...asked, Unsubscribe, Follow, Numbers, Blobs]

export const subject = (test) => {
  const say = (text) => ActorRef.tell(test, new Event({ text }))
  const initial = () => ({ list: [], refs: new Set(), owed: [], isOpen: false, produced: 0 })
  return Actor.make("subject", {
    messages,
    private: [Private],
    initial: () => Effect.acquireRelease(Effect.sync(initial), () => say("released"))
  }).on((self) => {
    const after = (state, effect) => Effect.as(effect, Actor.reply(undefined, state))
    const does = (act) => (state, message) => (act(state, message), state)
    return {
      Add: does(({ list }, { n }) => list.push(n)),
      Result: (state, { n }) => (state.list.push(n), n > 150 ? Effect.as(Effect.sleep(1), state) : state),
      Follow: (state, { ref }) => (self.watch(ref, () => new Add({ n: 0 })), Actor.reply(undefined, state)),
      Boom: () => Effect.die(new Error("boom")),
      Halt: does(() => self.stop()),
      Block: (state) => Effect.as(Effect.orDie(ActorRef.ask(test, new Pass(), { timeout: Infinity })), state),
      Open: does((state) => {
        state.isOpen = true
        self.unstashAll()
        for (const owed of state.owed) self.reply(owed, Exit.succeed("first"))
        for (const owed of state.owed.slice(-1)) self.reply(owed, Exit.succeed("second"))
      }),
      Toggle: does(({ refs }, { ref }) => refs.delete(ref) || refs.add(ref)),
      Watch: does((_, { ref }) => self.watch(ref, ({ reason }) => new Private({ text: reason._tag }))),
      Unwatch: does((_, { ref }) => self.unwatch(ref)),
      Arm: does((_, { text }) => self.timers.once("timer", text === "cancelled" ? "1 hour" : 1, new Private({ text }))),
      Private: (state, { text }) => Effect.as(say(text), state),
      List: (state) => Actor.reply([...state.list], state),
      Refs: (state) => Actor.reply([...state.refs], state),
      Who: (state) => Actor.reply(self.ref, state),
      Refuse: (_, { why }) => Effect.fail(new Refused({ why })),
      Break: () => Effect.die(new TypeError("broken")),
      Later: (state, later) => (state.owed.push(later), Actor.later(state)),
      Stashed: (state, stashed) =>
        state.isOpen
          ? (state.list.push(stashed.n), Actor.reply(undefined, state))
          : (self.unsafeStash(stashed), Actor.later(state)),
      Endless: () => Actor.interruptible(Effect.onInterrupt(Effect.andThen(say("began"), Effect.never), () => say("left"))),
      Via: (state, via) => {
        const next = via.route[via.route.indexOf(self.ref) + 1]
        if (next === undefined && via.hop === "never") {
          return Actor.interruptible(Effect.onInterrupt(Effect.andThen(say("began"), Effect.never), () => say("left")))
        }
        if (next === undefined) return Actor.reply(self.ref, state)
        self.forward(next, via)
        return via.hop === "crash" ? Effect.die("after the forward") : Actor.later(state)
      },
      Call: (state, { ref }) =>
        Effect.map(Effect.orDie(ActorRef.ask(ref, new Who())), () => Actor.reply("answered", state)),
      Subscribe: (state, { topic }) => after(state, Topic.subscribe(Topic.make(topic, [Add]), self.ref)),
      Unsubscribe: (state, { topic }) => after(state, Topic.unsubscribe(Topic.make(topic, [Add]), self.ref)),
      Register: (state, { key }) => after(state, Receptionist.register({ id: key, messages }, self.ref)),
      Produced: (state) => Actor.reply(state.produced, state),
      Numbers: (state, { fails, to }) => {
        const numbers = Stream.tap(Stream.range(1, to, 1), () => Effect.sync(() => state.produced++))
        const all = fails ? Stream.concat(numbers, Stream.fail(new Refused({ why: "end" }))) : numbers
        return Actor.reply(Stream.ensuring(all, say("closed")), state)
      },
      Blobs: (state, { count }) =>
        Actor.reply(Stream.fromIterable(Array.from({ length: count }, () => new Uint8Array(1 << 20))), state)
    }
  })
}

export const Produce = request("Produce", Schema.Void, { to: ref, first: Schema.Int, last: Schema.Int })
export const Producer = Actor.make("producer", { messages: [Produce, Boom, Halt], initial: () => undefined }).on((self) => ({
  Produce: (_, { first, last, to }) =>
    Effect.gen(function*() {
      for (let n = first; n <= last; n++) yield* ActorRef.tell(to, new Result({ n }))
      return Actor.reply(undefined, to)
    }),
  Boom: () => Effect.die(new Error("boom")),
  Halt: (to) => (self.stop(), to)
}))

export const Spawn = request("Spawn", ref, {
  test: ref,
  restarts: Schema.optional(Schema.Int),
  backoff: Schema.optional(Schema.Int),
  capacity: Schema.optional(Schema.Int),
  overflow: Schema.optional(Schema.String),
  drain: Schema.optional(Schema.String),
  pool: Schema.optional(Schema.Int),
  isProducer: Schema.optional(Schema.Boolean)
})
/** Returns the dead letters of this node for an actor. */
export const Letters = request("Letters", Schema.Array(Schema.String), { ref })

const Host = Actor.make("host", {
  messages: [Spawn, Letters],
  initial: () =>
    Effect.gen(function*() {
      const letters = []
      const { deadLetters } = yield* ActorSystem.ActorSystem
      yield* Effect.forkScoped(Stream.runForEach(deadLetters, (letter) => Effect.sync(() => letters.push(letter))))
      return letters
    })
}).on({
  Spawn: (letters, { backoff, capacity = 1_024, drain, isProducer, overflow, pool, restarts, test }) => {
    const behavior = isProducer ? Producer : subject(test)
    const shutdown = isProducer ? "2 minutes" : undefined
    const mailbox = Mailbox.bounded(capacity, overflow)
    const supervision = restarts &&
      Supervision.restart({ intensity: restarts, period: "1 hour", backoff: backoff && Schedule.spaced(backoff) })
    const spawn = pool === undefined
      ? ActorSystem.spawn(behavior, { drain, mailbox, supervision, shutdown })
      : Router.pool(behavior, { size: pool, strategy: "round-robin", mailbox, drain, shutdown })
    return Effect.map(Effect.orDie(spawn), (ref) => Actor.reply(ref, letters))
  },
  Letters: (letters, { ref }) =>
    Actor.reply(
      letters.filter(({ to }) => to.path === ref.address.path).map(({ message, reason }) => `${reason} ${message._tag}`),
      letters
    )
})
export const hosts = Receptionist.key("hosts", Host)

const quietly = (effect) => Effect.provideService(effect, References.MinimumLogLevel, "None")

export const host = quietly(Effect.flatMap(ActorSystem.spawn(Host), (ref) => Receptionist.register(hosts, ref)))

if (workerData?.subjects !== undefined) {
  const network = Network.layerWorkers({ node: "b", peers: workerData.subjects })
  const system = Layer.provide(ActorSystem.layer({ node: "b", nodes: ["a"] }), network)
  Effect.andThen(host, Effect.never).pipe(
    Effect.scoped,
    Effect.provide(system),
    quietly,
    Effect.runFork
  )
}
