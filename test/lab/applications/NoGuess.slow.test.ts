/** What a check finds out by itself: times, queries, promises, retried dead letters, endless loops and random walks. */
/* oxlint-disable no-restricted-properties -- a check intercepts them */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { check, ends, gives, go, is, next, pair, put, tell, Toy, work } from "./toys.js"

const minute = 60_000
const inTurn = (...calls) => ({ maxFaults: 0, clients: { ann: Effect.all(calls) } })

describe("times", () => {
  for (const clock of [undefined, ["5 minutes"]]) {
    pair(`a late bid extends an auction, with the clock ${clock}`, "advances by 5", (hasBug) => {
      const endAt = (self, time) => (self.remind("end", { at: new Date(time) }, next), String(time))
      return check(
        {
          Go: (self, end) => {
            const now = Date.now()
            if (end === "") return endAt(self, now + 60 * minute)
            const later = Math.max(Number(end), now + 5 * minute)
            return now < Number(end) && (hasBug ? String(later) : endAt(self, later))
          },
          Next: (_, end) => Date.now() < Number(end) ? "early" : "closed"
        },
        { ...inTurn(tell("a", go), tell("a", go)), clock, atEnd: is("a", "closed") }
      )
    })
  }

  ends(
    "a window of one minute, long after its timestamp",
    ["false", "true"],
    check({
      Go: () => String(Date.now()),
      Next: (_, at) => String(Math.floor((Date.now() - Number(at)) / minute) === 17)
    }, inTurn(tell("a", go), tell("a", next)))
  )

  const twoSteps = (Go, Next) =>
    check(
      { Go, Next },
      {
        ...inTurn(tell("a", go), tell("a", next)),
        maxClockJumps: 2,
        always: { claim: ({ stateOf }) => stateOf(Toy, "a") !== "true" }
      }
    )
  const stamp = () => String(Date.now())

  it("finds the last minutes before a deadline that is not stored", () =>
    gives(twoSteps(stamp, (_, at) => String(Math.ceil((Date.now() - Number(at)) / minute) === 30 * 1_440)), "violated"))

  it("finds a lease that ends early, because it is rounded to seconds", () => {
    const seconds = (time) => Math.floor(time / 1_000)
    const grant = (_, __, now = Date.now()) => `${now + 30_000} ${seconds(now) + 30}`
    const isEarly = (_, state, now = Date.now(), [end, rounded] = state.split(" ")) =>
      String(seconds(now) >= rounded && now < end - 900)
    return gives(twoSteps(grant, isEarly), "violated")
  })

  it("proves nothing about a value that is computed from the time", () => {
    const aging = twoSteps(stamp, (_, at) => `age ${Date.now() - Number(at)}`)
    return gives({ ...aging, maxClockJumps: 0 }, "unknown", "Toy.Next keeps a value")
  })

  it("crosses more boundaries than it has jumps", async () => {
    const late = (_, state) => {
      const [now, [count = 0, at = 0]] = [Date.now(), state.split(" ").map(Number)]
      return `${now - at > minute ? count + 1 : count} ${now}`
    }
    const always = { few: ({ stateOf }) => !stateOf(Toy, "a").startsWith("4 ") }
    await gives(check({ Go: late }, { ...inTurn(Effect.repeat(tell("a", go), { times: 3 })), always }), "violated")
  })

  it("says in its first line and its JSON that holds rests on a sample", async () => {
    const stamping = await gives(check({ Go: () => String(Date.now()) }), "holds", /^holds for a sample of times\n/)
    expect([stamping.sampled, (await gives(check({}), "holds", /^holds: /)).sampled]).toEqual([["times"], undefined])
  })
})

describe("queries", () => {
  class Rename extends Actor.Message("Rename", { name: Schema.String }) {}
  const trimmed = (text) => text.trim()
  const User = DurableActor.make("User", {
    messages: [Rename],
    state: Schema.String,
    initial: () => "",
    indexes: { name: (name) => trimmed(name) }
  }).on({ Rename: (_, { name }) => name })
  const rename = (id, name) =>
    Effect.flatMap(DurableActor.ref(User, id), DurableActor.tell(new Rename({ name }), { eachAttempt: true }))
  const listOf = (stream) =>
    Effect.map(Stream.runCollect(stream), (all) => Array.from(all, (one) => one.id ?? one).join())
  const owners = listOf(DurableActors.find(User, "name", { equals: "ace" }))
  const withUsers = (options) => ({ ...options, actors: [...options.actors, User] })

  pair("two clients find a name free", "read of the index name of User", (hasBug) => {
    const register = (id) => Effect.flatMap(owners, (taken) => taken ? Effect.void : rename(id, "ace"))
    return withUsers(
      check(
        { Go: () => register("x"), Next: () => register("y") },
        {
          maxFaults: 0,
          clients: { ann: tell("a", go), bob: hasBug ? register("y") : tell("a", next) },
          always: { unique: ({ stateOf }) => stateOf(User, "x") !== "ace" || stateOf(User, "y") !== "ace" }
        }
      )
    )
  })

  for (const [name, query] of Object.entries({ find: owners, ids: listOf(DurableActors.ids(User)) })) {
    const clients = { ann: Effect.all([rename("x", "ace"), rename("y", "ace")]), bob: tell("a", go) }
    ends(
      `${name} is no snapshot`,
      ["", "x", "x,y", "y", ...name === "ids" ? ["y,x"] : []],
      withUsers(check({ Go: () => query }, { clients, maxFaults: 0 }))
    )
  }

  it("a sweep meets an actor again that it has moved", () => {
    const sweep = Stream.runForEach(DurableActors.find(User, "name"), ({ id, state }) => rename(id, `z${state}`))
    const always = { once: ({ stateOf }) => stateOf(User, "x") !== "zza" }
    return gives(withUsers(check({}, { ...inTurn(rename("x", "a"), rename("y", "b"), sweep), always })), "violated")
  })

  ends("a query can fail", ["", "down"], withUsers(check({ Go: () => Effect.orElseSucceed(owners, () => "down") })))
})

describe("promises", () => {
  const charges = ActorCheck.table("charges")

  pair("an async stub with a table", "its answer is lost", (hasBug) => {
    const charge = async (key) => {
      await new Promise((resolve) => setTimeout(resolve, 10))
      await Effect.runPromise(ActorCheck.mayFail(charges.add(hasBug ? crypto.randomUUID() : key, 1)))
    }
    return check(
      { Go: (self) => self.run(work()), Work: (_, { key }) => Effect.tryPromise(() => charge(key)) },
      { allow: ["dead letters"], always: { once: ({ entriesOf }) => entriesOf(charges).length < 2 } }
    )
  })

  it("a race that leaves its timeout, and passes on the error of a stub", () => {
    const request = () =>
      Promise.race([Effect.runPromise(ActorCheck.mayFail(Effect.void)), new Promise((end) => setTimeout(end, 5_000))])
    const code = { Go: (self) => self.run(work()), Work: () => Effect.asVoid(Effect.promise(request)) }
    return gives(check(code, { allow: ["dead letters"], maxFaults: 0 }), "holds")
  })

  it("async code gets the very error of its stub", async () => {
    const error = new Error("timeout")
    const using = (run) =>
      check(
        {
          Go: () =>
            Effect.promise(() => run(ActorCheck.mayFail(Effect.void, error)).catch((one) => String(one === error)))
        },
        { maxFaults: 0, always: is("a", "", "false") }
      )
    await gives(using(ActorCheck.toPromise), "violated")
    await gives(using(Effect.runPromise), "violated")
  })

  it("an async stub goes on after its timeout", async () => {
    const both = async () => {
      for (const key of ["x", "y"]) await Effect.runPromise(charges.add(key, 1))
    }
    const Work = () => Effect.map(Effect.timeoutOption(Effect.promise(both), 50), ({ _tag }) => put(_tag))
    const seen = new Set()
    const noted = ({ entriesOf, stateOf }) => seen.add(stateOf(Toy, "a") + entriesOf(charges).length).size > 0
    await gives(check({ Go: (self) => self.run(work()), Work }, { always: { noted } }), "holds")
    expect([...seen]).toEqual(expect.arrayContaining(["None0", "None1", "None2", "Some2"]))
  })
})

describe("an operator", () => {
  const holding = (Go, options = {}) =>
    check(
      { Go, Next: (_, state) => state === "" ? Effect.die("down") : `${state} held` },
      { ...inTurn(tell("b", go), tell("a", put("open"))), allow: ["dead letters"], ...options }
    )
  const hold = (self) => self.send(Toy, "a", next)
  const holdAndRelease = (self) => (hold(self), self.send(Toy, "a", put("free")))
  const always = { "no hold follows its release": ({ stateOf }) => !/free.* held/.test(stateOf(Toy, "a")) }

  pair(
    "forces a hold that its release has passed",
    "retries the dead letter Next",
    (forceResends) => holding(holdAndRelease, { always, forceResends })
  )

  pair(
    "retries a hold that nothing of its sender has passed",
    "an operator",
    (hasBug) =>
      holding(undefined, { ...inTurn(tell("a", next), tell("a", put("free"))), always, maxResends: Number(hasBug) })
  )

  it("forces the result of a job that was cancelled while it waited", async () => {
    const code = {
      Go: (self, state) => state === "" ? (self.run(work(), { name: "w" }), "started") : (self.cancelJob("w"), "free"),
      Work: () => Effect.succeed(next),
      Next: (_, state) =>
        Effect.flatMap(tried.add("once", 1), (isNew) => isNew ? Effect.die("down") : Effect.succeed(`${state} held`))
    }
    const tried = ActorCheck.table("tried")
    const cancel = Effect.flatMap(tried.get("once"), (value) => value ? tell("a", go) : Effect.void)
    const options = { ...inTurn(tell("a", go), cancel), allow: ["dead letters"], always }
    await gives(check(code, options), "holds")
    await gives(check(code, { ...options, forceResends: true }), "violated", "with force")
  })

  it("does not retry a reminder that was cancelled", () =>
    gives(
      holding((self, state) => state === "" ? self.remind("r", { after: 5 }, next) : (self.cancel("r"), "free"), {
        ...inTurn(tell("a", go), tell("a", put("open")), tell("a", go)),
        always
      }),
      "holds"
    ))
})

describe("a check ends", () => {
  const flood = () => {
    for (const all = [];;) all.push(Array(100).fill(0))
  }
  const insist = async () => {
    for (;;) await Promise.reject(new Error("down")).catch(() => {})
  }
  const handlers = {
    "retries a rejection": () => Effect.promise(insist),
    "allocates": flood,
    "follows an await": () => Effect.promise(async () => flood(await Promise.resolve()))
  }
  it.each(Object.keys(handlers))(
    "long before its timeout, if a loop %s",
    (name) => gives(check({ Go: handlers[name] }, { timeout: "1 day" }), "unknown", "Toy.Go has not returned")
  )
})

describe("past its limit a check walks at random", () => {
  const clients = Object.fromEntries(
    ["x", "y"].map((name) => [name, Effect.repeat(tell("a", put(name)), { times: 2 })])
  )
  const large = (claim) =>
    check(
      {},
      {
        clients,
        maxStates: 10,
        maxFaults: 0,
        timeout: "1 day",
        always: { claim: ({ stateOf }) => claim(stateOf(Toy, "a")) }
      }
    )

  it("and finds a deep violation", () => gives(large((state) => state !== "xyyxxy"), "violated", "has repeated"))

  it("and reports what it has covered", async () => {
    const { walks } = await gives(large(() => true), "unknown", "10,000 random walks with up to 0 faults")
    expect([walks.count, walks.ended, walks.states]).toEqual([10_000, 10_000, 69])
  })
})

it("equal clients need no declared symmetry", async () => {
  const clients = Object.fromEntries(["ann", "bob", "cyd"].map((name) => [name, tell("a", put(name))]))
  const [found, without] = [
    await gives(check({}, { clients }), "holds"),
    await gives(check({}, { clients, symmetry: [] }), "holds")
  ]
  expect(3 * found.states).toBeLessThan(without.states)
})

it("runs within Effect.runSync", () => expect(Effect.runSync(ActorCheck.run(check({}))).verdict).toBe("holds"))

pair("a subscriber comes after the deletion of its actor", "removes the events", (hasBug) => {
  const first = Effect.flatMap(
    DurableActor.ref(Toy, "a"),
    (ref) => Stream.runHead(DurableActor.events(ref, { after: 0 }))
  )
  return check({ Go: (self) => void (self.publish("e"), hasBug && self.delete()) }, inTurn(tell("a", go), first))
})
