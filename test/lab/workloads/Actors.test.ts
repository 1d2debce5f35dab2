/** Plain actors behave in a model as they do on nodes, and what a check cannot control is refused by its name. */
import { Clock, Context, Effect, Exit, Option, Random, Schedule, Schema } from "effect"
import { Actor, ActorRef, ActorSystem, Canonical } from "synod"
import { ActorCheck, Checker, SystemModel, Walks, Workload } from "synod/lab"
import { describe, expect, it } from "vitest"

class Go extends Actor.Message("Go") {}
class Tick extends Actor.Message("Tick") {}
class Get extends Actor.Request("Read", { success: Schema.Unknown, failure: Schema.String }) {}
class Put extends Actor.Request("Write", { payload: { value: Schema.Int }, success: Schema.Void }) {}

const request = (operation) => operation._tag === "Read" ? new Get() : new Put(operation)
const violated = ({ properties }) => properties.filter(({ verdict }) => verdict === "violated")

/** Starts the actor of node a, and records its effects. */
const started = (handlers, { initial = (): unknown => 0, messages = [Go, Tick, Get], services = undefined } = {}) => {
  const { protocol } = Workload.ofActors({
    nodes: ["a", "b"],
    services,
    actors: (_, refs) => Actor.make("Probe", { messages, initial }).on((self) => handlers(self, refs.b))
  })
  const effects = []
  const out = new Proxy({}, { get: (_, name) => (...args) => effects.push([name, ...args]) })
  const first = protocol.start({ id: "a" }, undefined, out)
  return {
    effects,
    first,
    tell: (state, message = { _tag: "Go" }) => protocol.onMessage(state, "b", message, out),
    ask: (state, id) => protocol.onRequest(state, id, new Get(), out),
    fire: (state, timer) => protocol.onTimer(state, timer, out)
  }
}

describe("an actor in a model", () => {
  it("answers a kept request, whose id is part of the state", () => {
    const { ask, effects, first, tell } = started((self) => ({
      Read: (waiting, get) => Actor.later([...waiting, get]),
      Go: ([one, two]) => {
        self.reply(two, Exit.succeed(2))
        self.reply(one, Exit.fail("no"))
        return []
      }
    }), { initial: () => [] })
    expect(Canonical.encode(ask(first, 1))).toBe(Canonical.encode(ask(first, 1)))
    expect(Canonical.encode(ask(first, 1))).not.toBe(Canonical.encode(ask(first, 2)))
    tell(ask(ask(first, 7), 8))
    expect(effects).toEqual([
      ["reply", 8, { _tag: "Success", value: 2 }],
      ["reply", 7, { _tag: "Failure", error: "no" }]
    ])
  })

  it("sets, repeats and cancels timers", () => {
    const { effects, fire, first, tell } = started((self) => ({
      Go: (count) => (self.timers.every("tick", 5, new Tick()), count),
      Tick: (count) => (count === 1 && self.timers.cancel("tick"), count + 1)
    }))
    expect(fire(fire(tell(first), "tick"), "tick")).toMatchObject({ actor: 2, timers: new Map() })
    expect(effects).toEqual([...Array.from({ length: 3 }, () => ["setTimer", "tick", 5]), ["cancelTimer", "tick"]])
  })

  it("handles its own messages before its first client, before a later timer, and before an answer to that turn", () => {
    const { effects, fire, first, tell } = started((self, peer) => ({
      Tick: (log) => [...log, "own"],
      Read: (log) => Actor.reply(0, [...log, "timer"]),
      *Go(log) {
        yield* ActorRef.tell(peer, new Go())
        yield* ActorRef.tell(self.ref, new Tick())
        self.timers.once("late", 5_000, new Get())
        return log
      }
    }), { initial: (self) => Effect.as(ActorRef.tell(self.ref, new Tick()), []) })
    expect(first.actor).toEqual(["own"])
    const told = tell(first)
    expect(effects.filter(([name]) => name === "send")).toEqual([])
    expect(fire(told, "late").actor).toEqual(["own", "own", "timer"])
  })

  it("handles a message to itself before a later one leaves", () => {
    const { effects, fire, first, tell } = started((self, other) => ({
      Go: (count) =>
        Effect.as(Effect.all([ActorRef.tell(self.ref, new Tick()), ActorRef.tell(other, new Go())]), count),
      Tick: (count) => count + 1
    }))
    const waiting = tell(first)
    expect(effects).toEqual([["setTimer", { _tag: "Mailbox" }, 0]])
    expect(fire(waiting, { _tag: "Mailbox" }).actor).toBe(1)
    expect(effects.slice(1)).toEqual([["send", "b", { _tag: "Go" }]])
  })

  it("sends plain data, and receives refs and instances", () => {
    class Hello extends Actor.Message("Hello", { from: ActorRef.schema(), via: Schema.Option(ActorRef.schema()) }) {}
    const { effects, first, tell } = started((self, other) => ({
      Go: (state) => Effect.as(ActorRef.tell(other, new Hello({ from: self.ref, via: Option.some(other) })), state),
      Hello: (_, hello) => [hello instanceof Hello, hello.from === self.ref, Option.getOrNull(hello.via) === other]
    }), { messages: [Go, Hello] })
    tell(first)
    const [[, , wire]] = effects
    expect(wire.from).toEqual({ $ref: "a" })
    expect(tell(first, JSON.parse(JSON.stringify(wire))).actor).toEqual([true, true, true])
  })

  it("reads services, logs, and changes only a copy of its state", () => {
    const Step = Context.Service("Step")
    const { first, tell } = started(() => ({
      Go: Effect.fn("go")(function*(state) {
        yield* Effect.withLogSpan(Effect.log("going"), "span")
        state.steps.add(yield* Step)
        return state
      })
    }), { initial: () => ({ steps: new Set() }), services: Context.make(Step, 3) })
    expect([tell(first).actor, first.actor]).toEqual([{ steps: new Set([3]) }, { steps: new Set() }])
  })

  it.each(Object.entries({
    "ActorRef.ask": (_, other) => ActorRef.ask(other, new Get()),
    "Effect.sleep": () => Effect.sleep(1),
    "Effect.promise": () => Effect.promise(() => Promise.resolve()),
    "a promise": () => Promise.resolve(),
    "Effect.fork": () => Effect.asVoid(Effect.forkChild(Effect.void)),
    "ActorSystem.spawn": () => ActorSystem.spawn(Actor.make("Child", { messages: [], initial: () => 0 }).on({})),
    "its Scope": () => Effect.addFinalizer(() => Effect.void),
    "self.watch": (self, other) => self.watch(other, () => new Go()),
    "self.stash": (self) => self.stash(new Go()),
    "self.timers.every with a Schedule": (self) => self.timers.every("tick", Schedule.forever, new Tick()),
    "Clock": () => Clock.currentTimeMillis,
    "Random": () => Effect.ignoreCause(Random.next),
    /* oxlint-disable no-restricted-properties, house/no-wall-clock -- the check must refuse these */
    "Date.now": () => Date.now(),
    "Temporal.Now.instant": () => Temporal.Now.instant(),
    "new Date()": () => new Date(),
    "Math.random": () => Math.random(),
    /* oxlint-enable no-restricted-properties, house/no-wall-clock */
    "setTimeout": () => setTimeout(() => {})
  }))("is refused if it uses %s", (name, use) => {
    const { first, tell } = started((self, other) => ({ Go: () => use(self, other) }))
    expect(() => tell(first)).toThrow(`the handler Go of Probe at a uses ${name}`)
  })

  it("is refused if it keeps state in a closure, or changes a shared instance", () => {
    const counting = started(() => {
      let count = 0
      return { Go: () => ++count }
    })
    expect(() => counting.tell(counting.tell(counting.first))).toThrow("changes outside of its state")
    const dated = started(() => ({ Go: (date) => (date.setTime(1), date) }), { initial: () => new Date(0) })
    expect(() => dated.tell(dated.first)).toThrow("a Date that it changes in place")
  })

  it("fails the check with the cause of a crash", () => {
    const Broken = Actor.make("Broken", { messages: [Get, Put], initial: () => 0 }).on({
      Read: () => Effect.die(new Error("out of ink")),
      Write: () => Effect.die(new Error("out of ink"))
    })
    const report = Walks.run(Checker.startSystem(Workload.register({ actors: () => Broken, request })), {
      walks: 5,
      seed: 1
    })
    expect(report.failure.reason).toMatch(/of Broken at \w has failed: Error: out of ink/)
  })
})

describe("a workload of actors", () => {
  class Store extends Actor.Message("Store", { value: Schema.Int }) {}
  const Reader = Actor.make("Reader", { messages: [Get, Store], initial: () => null }).on({
    Read: (value) => Actor.reply(value, value),
    Store: (_, { value }) => value
  })
  const Register = (read) =>
    Actor.make("Register", { messages: [Get, Put], initial: () => null }).on({
      Read: read,
      Write: (_, { value }) => Actor.reply(undefined, value)
    })
  const Idle = Actor.make("Idle", { messages: [Go], initial: () => 0 }).on({ Go: (state) => state })
  const findings = (actors) => {
    const model = Workload.register({ nodes: ["a", "b"], faults: {}, clients: 2, actors, request })
    return violated(Walks.run(Checker.startSystem(model), { walks: 20, seed: 1 })).map(({ name }) => name)
  }

  it("asks only the actors that take a request", () => {
    expect(findings((node) => node === "a" ? Idle : Register((value) => Actor.reply(value, value)))).toEqual([])
  })

  it("finds a stale read", () => {
    const Writer = (reader) =>
      Actor.make("Writer", { messages: [Put], initial: () => null }).on({
        Write: (_, { value }) => Effect.as(ActorRef.tell(reader, new Store({ value })), Actor.reply(undefined, null))
      })
    expect(findings((node, refs) => node === "a" ? Writer(refs.b) : Reader)).toEqual(["linearizable"])
  })

  it("does not count a declared failure as service", () => {
    expect(findings((node) => node === "a" ? Idle : Register(() => Effect.fail("busy"))))
      .toEqual(["requests are answered after the faults"])
  })

  it("is refused if no actor takes a request, or if that is no request", () => {
    expect(() => Workload.register({ actors: () => Reader, request })).toThrow("no actor takes the request Write")
    expect(() => Workload.register({ actors: () => Reader })).toThrow("must return an instance of an Actor.Request")
  })
})

it("a model of actors has claims of its own", () => {
  const Peer = (other) =>
    Actor.make("Peer", { messages: [Go], initial: () => Effect.as(ActorRef.tell(other, new Go()), "alone") })
      .on({ Go: () => "greeted" })
  const model = SystemModel.make({
    ...Workload.ofActors({ nodes: ["a", "b"], actors: (node, { a, b }) => Peer(node === "a" ? b : a) }),
    history: SystemModel.noHistory,
    properties: [{
      name: "one is alone",
      kind: "always",
      holds: ({ nodes }) => nodes.some(({ state }) => state.actor === "alone")
    }]
  })
  expect(violated(Checker.startSystem(model).run({}))).toMatchObject([{ name: "one is alone" }])
})

it("ActorCheck sends a plain actor to the workloads", () => {
  const Plain = Actor.make("Plain", { messages: [Go], initial: () => 0 }).on({ Go: (count) => count })
  expect(() => ActorCheck.make({ actors: [Plain], clients: {} })).toThrow(/checks durable actors.*Workload/)
})
