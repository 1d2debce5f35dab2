/** Virtual actors at a single node. */
import { Effect, Fiber, Schema, Stream } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, Mailbox, Receptionist, Topic, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../simulated.js"
import { Crash, idsUpTo, makeWorld, Quit, Where } from "./world.js"

const story = (name: string, body) => it.sim(name, { seeds: 2 }, Effect.scoped(Effect.gen(body)))
const alone = (types) =>
  Effect.map(
    TestCluster.make(ActorNode.layer(types, { partitions: 2 }), { nodes: ["a"], allowsDefect: () => true }),
    ({ nodes }) => nodes.a
  )

describe("a virtual actor", () => {
  story("starts at its first message, sleeps when it is idle, and wakes again", function*() {
    const { Player, note, saved, starts, where } = makeWorld({}, { sleepAfter: "10 seconds" })
    const a = yield* alone([Player])
    yield* a.run(VirtualActor.ref(Player, "nobody"))
    yield* a.run(Effect.andThen(note("a", "a/nn%"), where("a/nn%")))
    yield* Effect.sleep("9 seconds")
    expect([starts, saved]).toEqual([["a/nn%"], []])
    yield* Effect.sleep("7 seconds")
    expect(saved).toEqual(["a/nn% 1 Stopped"])
    expect(yield* a.run(where("a/nn%"))).toBe("a")
    expect(starts.length).toBe(2)
  })

  story("keeps the messages that arrive while it stops, and starts only after `stopping`", function*() {
    const world = makeWorld({ stopping: () => 300, initial: () => 100 }, { sleepAfter: "100 millis" })
    const a = yield* alone([world.Player])
    for (let pause = 0; pause < 700; pause += 35) yield* Effect.delay(a.run(world.note("a", "ann")), pause)
    yield* Effect.sleep("2 seconds")
    world.expectAllInOrder()
    expect(world.saved.length).toBe(world.starts.length)
    expect(world.starts.length).toBeGreaterThan(5)
  })

  story("saves its state at a crash and at `self.stop`, and loses no other message", function*() {
    const { Player, expectAllInOrder, note, saved, where } = makeWorld()
    const a = yield* alone([Player])
    yield* a.run(Effect.gen(function*() {
      const ann = yield* VirtualActor.ref(Player, "ann")
      for (const end of [...Array.from({ length: 5 }, () => new Crash()), new Quit()]) {
        yield* Effect.andThen(note("a", "ann"), ActorRef.tell(ann, end))
      }
      yield* where("ann")
    }))
    expectAllInOrder()
    expect(saved).toEqual([...Array.from({ length: 5 }, () => "ann 1 Failed"), "ann 1 Stopped"])
  })

  story("fails the waiting asks with the cause if `initial` fails, and tries again at the next one", function*() {
    let attempts = 0
    const Flaky = VirtualActor.make("Flaky", {
      messages: [Where],
      onCrash: "resume",
      initial: () => attempts++ === 0 ? Effect.fail("no profile") : Effect.succeed("loaded")
    }).on({ Where: (state) => Actor.reply(state, state) })
    const a = yield* alone([Flaky])
    const ask = Effect.flatMap(VirtualActor.ref(Flaky, "x"), ActorRef.ask(new Where()))
    const error = yield* Effect.flip(a.run(ask))
    expect([error.message.includes("no profile"), error.mayHaveRun]).toEqual([true, false])
    expect(yield* a.run(ask)).toBe("loaded")
  })

  story("delays no other id with a slow `initial` or a full mailbox", function*() {
    const world = makeWorld({ initial: (id) => id === "slow" ? 60_000 : 0 }, { mailbox: Mailbox.bounded(2) })
    const a = yield* alone([world.Player])
    const flood = yield* Effect.forkChild(a.run(Effect.replicateEffect(world.note("a", "slow"), 20)))
    yield* Effect.sleep("1 second")
    expect(yield* a.run(world.whereAll(idsUpTo(8), 10))).toHaveLength(8)
    expect(flood.pollUnsafe()).toBeUndefined()
    yield* Effect.andThen(Fiber.join(flood), Effect.sleep(100))
    world.expectAllInOrder()
  })

  story("stays awake for a single timer, a `pipe` and an open ask, but not for a repeating timer", function*() {
    class Due extends Actor.Message("Due") {}
    const log = []
    const Waiter = VirtualActor.make("Waiter", {
      messages: [Where],
      private: [Due],
      sleepAfter: "1 second",
      initial: () => 0,
      stopping: (_, __, { id }) => Effect.sync(() => log.push(`${id} sleeps`))
    }).on((self) => ({
      *Where() {
        if (self.id === "once") self.timers.once("t", "10 seconds", new Due())
        if (self.id === "every") self.timers.every("t", "10 seconds", new Due())
        if (self.id === "pipe") yield* self.pipe(Effect.sleep("20 seconds"), () => new Due())
        return self.id === "ask" ? Actor.later(0) : Actor.reply("", 0)
      },
      Due: () => log.push(`${self.id} is due`)
    }))
    const a = yield* alone([Waiter])
    for (const id of ["once", "every", "pipe", "ask"]) {
      yield* a.run(
        Effect.ignore(Effect.flatMap(VirtualActor.ref(Waiter, id), ActorRef.ask(new Where(), { timeout: 30_000 })))
      )
    }
    yield* Effect.sleep("5 seconds")
    expect(log).toEqual(["every sleeps", "once is due", "once sleeps", "pipe is due", "pipe sleeps", "ask sleeps"])
  })

  story("has an ordinary ref: equal to itself, in topics, in sinks, and in a cycle of asks", function*() {
    class Said extends Actor.Message("Said") {}
    class Echo extends Actor.Request("Echo", { success: Schema.Int }) {}
    class Loop extends Actor.Request("Loop", { success: Schema.Int }) {}
    const lobby = Topic.make("lobby", [Said])
    const Listener = VirtualActor.make("Listener", {
      messages: [Said, Echo, Loop],
      initial: (self) => Effect.as(Topic.subscribe(lobby, self.ref), 0)
    }).on((self) => ({
      Said: (heard) => heard + 1,
      Echo: (heard) => Actor.reply(heard, heard),
      Loop: (heard) => Effect.as(Effect.orDie(ActorRef.ask(self.ref, new Echo())), Actor.reply(0, heard))
    }))
    const a = yield* alone([Listener])
    yield* a.run(Effect.gen(function*() {
      const ref = yield* VirtualActor.ref(Listener, "ann")
      const text = yield* Schema.encodeEffect(ActorRef.schema())(ref)
      expect([text, yield* Schema.decodeEffect(ActorRef.schema())(text)]).toEqual(["*//Listener/ann#0", ref])
      expect((yield* VirtualActor.ref(Listener, "ann")) === ref).toBe(true)
      yield* Stream.run(Stream.make(new Said(), new Said()), ActorRef.sink(ref))
      yield* ActorRef.ask(ref, new Echo())
      yield* Topic.publish(lobby, new Said())
      expect(yield* ActorRef.ask(ref, new Echo())).toBe(3)
      expect((yield* Effect.flip(ActorRef.ask(ref, new Loop()))).message).toContain("wait for each other")
      expect(String(yield* Effect.exit(ActorSystem.stop(ref)))).toContain("self.stop")
      expect(String(yield* Effect.exit(Receptionist.register(Receptionist.key("k", Listener), ref)))).toContain(
        "VirtualActor.ref"
      )
    }))
  })

  story("does not wait in `stopping` for an actor that is asking it", function*() {
    const saved = []
    const Room = VirtualActor.make("Room", { messages: [Quit, Where], initial: () => 0 }).on({
      *Quit() {
        const guest = yield* VirtualActor.ref(Guest, "ann")
        yield* ActorRef.tell(guest, new Quit())
        yield* Effect.ignore(Effect.delay(ActorRef.ask(guest, new Where()), 10))
        return 0
      },
      Where: () => Actor.reply("hall", 0)
    })
    const Guest = VirtualActor.make("Guest", {
      messages: [Quit, Where],
      initial: () => 0,
      *stopping() {
        const room = yield* VirtualActor.ref(Room, "hall")
        saved.push(yield* Effect.orDie(ActorRef.ask(room, new Where())))
      }
    }).on((self) => ({ Quit: () => (self.stop(), 0), Where: () => Actor.reply("", 0) }))
    const a = yield* alone([Room, Guest])
    yield* a.run(Effect.flatMap(VirtualActor.ref(Room, "hall"), ActorRef.tell(new Quit())))
    yield* Effect.sleep("1 second")
    expect(saved).toEqual(["hall"])
  })

  story("is refused beyond `maxActive`", function*() {
    const { Player, where, whereAll } = makeWorld({}, { maxActive: 2 })
    const a = yield* alone([Player])
    yield* a.run(whereAll(["ann", "bob"]))
    expect((yield* Effect.flip(a.run(where("cy"))))._tag).toBe("MailboxFull")
  })

  story("handles all messages at the stop of the last node, also those that `stopping` sends", function*() {
    const world = makeWorld({ note: () => 10 })
    const Leaver = VirtualActor.make("Leaver", {
      messages: [Quit],
      initial: () => 0,
      stopping: () => world.note("leaver", "room")
    })
      .on({ Quit: (state) => state })
    const a = yield* alone([world.Player, Leaver])
    yield* a.run(Effect.flatMap(VirtualActor.ref(Leaver, "x"), ActorRef.tell(new Quit())))
    yield* a.run(Effect.replicateEffect(world.note("a", "ann"), 500))
    yield* a.stop
    world.expectAllInOrder()
    expect(world.saved.toSorted()).toEqual(["ann 500 Stopped", "room 1 Stopped"])
  })
})

it("refuses wrong declarations at once", () => {
  const parts = { messages: [], initial: () => 0 }
  expect(() => VirtualActor.make("A", { ...parts, sleepafter: 1 })).toThrow("no option sleepafter")
  expect(() => VirtualActor.singleton("A", { ...parts, sleepAfter: 1 })).toThrow("no option sleepAfter")
  expect(() => ActorNode.layer([VirtualActor.make("A", parts)])).toThrow("call .on first")
})
