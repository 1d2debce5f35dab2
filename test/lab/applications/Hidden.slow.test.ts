/* oxlint-disable eslint/no-restricted-imports, eslint/no-restricted-properties, house/no-wall-clock -- what plain JavaScript reads is the subject */
/** A check never says `holds` because time, chance or state has escaped it. */
import { Chunk, Clock, Context, DateTime, Effect, HashSet, Layer, Metric, Random, Ref, Schedule } from "effect"
import * as Schema from "effect/Schema"
import { randomBytes, randomFillSync, randomInt, randomUUID } from "node:crypto"
import { existsSync, stat } from "node:fs"
import { Session } from "node:inspector"
import { describe, expect, it, vi } from "vitest"
import { Actor, DurableActor, type DurableActors } from "../../../src/durable.js"
import * as ActorCheck from "../../../src/lab/applications/ActorCheck.js"
import { isSoak, sized } from "../../scale.js"

class Go extends Actor.Request("Go", { success: Schema.Void }) {}
class Put extends Actor.Message("Put", { n: Schema.Number }) {}
class Work extends Actor.Message("Work") {}
class Stub extends Context.Service<Stub, { readonly get: Effect.Effect<number> }>()("Stub") {}

const declared = { messages: [Go, Put], state: Schema.Number, initial: () => 0 } as const
const Probe = DurableActor.make("Probe", declared)
type Self = DurableActor.Self<Go | Put>
type Body = (state: number, self: Self) => number | Effect.Effect<number, unknown, Stub | DurableActors.DurableActors>
type Options = Partial<ActorCheck.Options<Stub>>

const go = (id: string) => Effect.flatMap(DurableActor.ref(Probe, id), DurableActor.ask(new Go()))
const put = (n: number, id = "a") => Effect.flatMap(DurableActor.ref(Probe, id), DurableActor.tell(new Put({ n })))
const bad = (isBad: boolean) => isBad ? -1 : 0

/** `Go` stores the result of the body. `Put` makes the state negative if its numbers decrease. */
const waking = (make: () => Body): Options => ({
  actors: [Probe.on((self) => {
    const body = make()
    return {
      Go: (state) => {
        const next = body(state, self)
        return Effect.map(
          typeof next === "number" ? Effect.succeed(next) : Effect.orDie(next),
          (n) => Actor.reply(undefined, n)
        )
      },
      Put: (state, { n }) => n < state ? -1 : n
    }
  })]
})
const handler = (body: Body, options?: Options): Options => ({ ...waking(() => body), ...options })
const doing = (body: (self: Self) => unknown, options?: Options) =>
  handler((_, self) => {
    const result = body(self)
    return Effect.isEffect(result) ? Effect.as(result as Effect.Effect<unknown>, 0) : 0
  }, options)
const stub = (make: Effect.Effect<Effect.Effect<number>>) =>
  handler(() => Effect.flatMap(Stub, ({ get }) => get), {
    services: Layer.effect(Stub, Effect.map(make, (get) => ({ get })))
  })
const client = (ann: ActorCheck.Options["clients"][string], options?: Options) =>
  handler(() => 0, { clients: { ann }, ...options })
const job = (run: () => Effect.Effect<Put, unknown>, onGiveUp = () => new Put({ n: 0 })): Options => {
  const Worker = DurableActor.make("Probe", {
    ...declared,
    jobs: [Work],
    jobOptions: { Work: { onGiveUp, retry: Schedule.recurs(0) } }
  })
    .on((self) => ({ Go: (n) => (self.run(new Work()), Actor.reply(undefined, n)), Put: (n) => n }), { Work: run })
  return {
    actors: [Worker],
    clients: { ann: Effect.flatMap(DurableActor.ref(Worker, "a"), DurableActor.ask(new Go())) }
  }
}
const given = <A>(value: A, make: (value: A) => Options) => make(value)

const run = (options: Options) =>
  Effect.runPromise(ActorCheck.run({
    actors: [],
    clients: { ann: Effect.andThen(go("a"), go("a")) },
    always: { "not negative": ({ stateOf }) => stateOf(Probe, "a") >= 0 },
    maxFaults: 0,
    ...options
  }))

/** These take seconds, and vary a case that each run has. */
const variants = [
  "meets the edge of a rate limit",
  "lets the earlier writer arrive last",
  "fires none before its date",
  "a Ref that a stub names"
]

/** A pattern stands for `unknown` with such a reason. One that names a read of the clock stands for a sampled `holds`. */
const cases = (title: string, all: Record<string, readonly ["holds" | "violated" | RegExp, Options]>) =>
  describe(title, { concurrent: false }, () => {
    it.each(Object.entries(all).filter(([name]) => isSoak || !variants.includes(name)))(
      "%s",
      async (_, [expected, options]) => {
        const { assumptions, claims, sampled, text, unexplored } = await run(options)
        const isRead = expected instanceof RegExp && /reads( the clock)?$/.test(expected.source) &&
          sampled !== undefined
        expect(claims[0]!.verdict, text).toBe(typeof expected === "string" ? expected : isRead ? "holds" : "unknown")
        if (typeof expected !== "string") expect((isRead ? assumptions : unexplored).join("\n"), text).toMatch(expected)
      }
    )
  })

const reads = /Probe\.Go.* reads the clock/
class Stamped extends Schema.Class<Stamped>("Stamped")({
  at: Schema.Number.pipe(
    Schema.withDecodingDefaultType(Effect.sync(() => Date.now())),
    Schema.withConstructorDefault(Effect.sync(() => Date.now()))
  )
}) {}
const counter = Metric.counter("probes")
const traced = Effect.fn("traced")(function*() {
  yield* Effect.withLogSpan(Effect.log("x"), "span")
  yield* Metric.update(counter, 1)
  yield* Effect.ignore(Effect.retry(Effect.fail(0), { schedule: Schedule.exponential(5), times: 2 }))
  yield* Effect.repeat(Effect.void, { schedule: Schedule.spaced(5), times: 2 })
  yield* Effect.withSpan(Effect.timeout(Effect.sleep(5), 10), "inner")
})

cases("a read of the clock is named", {
  "Date.now": [/Probe\.Go \(.*Hidden\.slow\.test\.ts:\d+\) reads the clock/, doing(() => Date.now())],
  "new Date": [reads, doing(() => new Date())],
  "Effect.sync(Date.now)": [reads, doing(() => Effect.sync(Date.now))],
  "Clock": [reads, doing(() => Clock.currentTimeMillis)],
  "DateTime.now": [reads, doing(() => DateTime.now)],
  "performance.now": [reads, doing(() => performance.now())],
  "Effect.timed": [reads, doing(() => Effect.timed(Effect.void), { maxClockJumps: 0 })],
  "a default of a Schema": [reads, doing(() => new Stamped({}))],
  "at a wake": [/in `\(self\) => ...`/, waking((at = Date.now()) => () => at)],
  "initial": [reads, {
    always: {},
    actors: [
      DurableActor.make("Probe", { ...declared, initial: Date.now }).on({
        Go: (n) => Actor.reply(undefined, n),
        Put: (n) => n
      })
    ]
  }],
  "a job": [/job Probe.Work.* reads/, job(() => Effect.sync(() => new Put({ n: Date.now() })))],
  "onGiveUp": [/job Probe.Work.* reads/, job(() => Effect.fail(0), () => new Put({ n: Date.now() }))],
  "a client": [/client ann.* reads/, client(Effect.flatMap(Clock.currentTimeMillis, put))],
  "a claim": [/claim "late" uses time/, handler(() => 0, { always: { late: () => Date.now() > 0 } })],
  "but not one of logs, spans, metrics, Schedules and timeouts": ["holds", doing(() => traced())]
})

const dated = /uses the calendar or a fixed date/

cases("Temporal does not escape", {
  "an instant": [reads, doing(() => Temporal.Now.instant())],
  "a deadline": [
    "violated",
    handler((at) => {
      const now = Temporal.Now.instant().epochMilliseconds
      return at === 0 ? now : bad(now > at + 60_000)
    })
  ],
  "a day": [dated, doing(() => Temporal.Now.plainDateISO().dayOfWeek)],
  "the day of a Date": [dated, doing(() => new Date().toTemporalInstant().toZonedDateTimeISO("UTC").dayOfWeek)],
  "a formatted day": [dated, doing(() => new Intl.DateTimeFormat("en").formatToParts(Temporal.Now.instant()))],
  "a fixed date": [
    dated,
    given(Temporal.Instant.from("2031-05-01T00:00Z"), (end) => doing(() => Temporal.Now.instant().equals(end)))
  ],
  "a variable": [/holds Temporal.Now.instant/, given(Temporal.Now.instant, (now) => doing(() => now()))],
  "a member": [reads, given({ now: Temporal.Now.instant }, (time) => doing(() => time.now()))],
  "a layer": [
    /layer of the services uses time/,
    stub(Effect.sync(() => Effect.succeed(Temporal.Now.instant().epochMilliseconds)))
  ]
})

const timed = { clock: ["1 minute"], ...sized({ maxClockJumps: 1 }, {}) } as const
const stored = { clock: "stored" } as const
const deadline: Body = (at) => at === 0 ? Date.now() : bad(Date.now() > at + 60_000)
const stamp = Effect.flatMap(Clock.currentTimeMillis, put)
const writers = { clients: { ann: stamp, bob: stamp } }
const reminded = (when: (now: number) => Parameters<Self["remind"]>[1], isBad: (age: number) => boolean) =>
  handler((at, self) => {
    const now = Date.now()
    if (at === 0) self.remind("again", when(now), new Go())
    return at === 0 ? now : bad(isBad(now - at))
  }, { ...timed, clients: { ann: go("a") } })

cases("a clock with durations", {
  "passes a deadline": ["violated", handler(deadline, timed)],
  "meets the edge of a rate limit": [
    "violated",
    handler((at) => at === 0 ? Date.now() : bad(Date.now() - at === 60_000), timed)
  ],
  "ticks between two reads": ["violated", handler(() => bad(Date.now() < new Date().getTime()), timed)],
  "lets the earlier writer arrive last": ["violated", handler(() => 0, { ...timed, ...writers })],
  "fires no reminder early": ["holds", reminded(() => ({ after: 5_000 }), (age) => age < 5_000)],
  "fires none before its date": ["holds", reminded((now) => ({ at: new Date(now + 5_000) }), (age) => age < 5_000)],
  "fires a reminder late": ["violated", reminded(() => ({ after: 5_000 }), (age) => age > 60_000)],
  "follows a client that sleeps": [
    "holds",
    handler((at) => at === 0 ? Date.now() : bad(Date.now() < at + 500), {
      ...timed,
      clients: { ann: Effect.andThen(go("a"), Effect.delay(go("a"), 500)) }
    })
  ]
})

const table = ActorCheck.table<unknown>("table")
const decides = /does more with the time than store it/
const isLate = () => Number(Date.now() > Date.UTC(2040, 0))
const times = {
  date: Schema.Date,
  utc: Schema.DateTimeUtcFromMillis,
  iso: Schema.String,
  seconds: Schema.Int
}
class Times extends Actor.Message("Times", times) {}
const Log = DurableActor.make("Log", {
  messages: [Times],
  state: Schema.Array(Schema.Struct(times)),
  initial: () => []
})
  .on({ Times: (all, { date, iso, seconds, utc }) => [...all, { date, iso, seconds, utc }] })

const names = /makes a key, an id or a name from the time/
const Lease = DurableActor.make("Probe", { ...declared, state: Schema.Array(Schema.Number), initial: () => [] })
/** It stores a deadline, and then the time of a payment. `Put` comes last. */
const lease = (Put: (times: ReadonlyArray<number>) => ReadonlyArray<number>, always: Options["always"]): Options => ({
  ...stored,
  actors: [Lease.on({ Go: (all) => Actor.reply(undefined, [...all, Date.now() + (all.length === 0 ? 500 : 0)]), Put })],
  clients: {
    ann: Effect.flatMap(
      DurableActor.ref(Lease, "a"),
      (ref) =>
        Effect.all([DurableActor.ask(ref, new Go()), DurableActor.ask(ref, new Go()), DurableActor.tell(ref, last)])
    )
  },
  always
})
const last = new Put({ n: 0 })
const isInTime = ([until = 0, paidAt = 0]: ReadonlyArray<number>) => paidAt <= until
const closing = (when: (time: number) => Parameters<Self["remind"]>[1]) =>
  handler((at, self) => {
    if (at === 0) return Date.now()
    self.remind("warn", when(Date.now() + 1_000), last)
    self.remind("close", when(at + 9_000), new Put({ n: 1 }))
    return 0
  }, stored)

cases("a stored clock", {
  "notices a time in the key of a table": [names, doing(() => table.add(`at-${Date.now()}`, 1), stored)],
  "notices a time in an id": [names, client(Effect.suspend(() => put(1, new Date().toISOString())), stored)],
  "notices dates of reminders that can cross": [decides, closing((time) => ({ at: new Date(time) }))],
  "notices a computed delay": [decides, closing((time) => ({ after: Math.max(0, time - Date.now()) }))],
  "notices that stored times are compared": [decides, lease((all) => isInTime(all) ? all : [], {})],
  "notices a claim that compares them": [decides, lease((all) => all, { a: (v) => isInTime(v.stateOf(Lease, "a")) })],
  "takes a claim that only finds them": [
    "holds",
    lease((all) => all, { a: (v) => !v.stateOf(Lease, "a").includes(0) })
  ],
  "notices a window": [
    decides,
    handler((at) => at === 0 ? Date.now() : bad(Math.abs(Date.now() - at - 750_000) < 100_000), stored)
  ],
  "takes each form of a time": ["holds", {
    ...stored,
    actors: [Log],
    always: {},
    clients: {
      ann: Effect.gen(function*() {
        const [iso, seconds] = [new Date().toISOString(), Math.floor(Date.now() / 1_000)]
        const message = new Times({ date: new Date(), utc: yield* DateTime.now, iso, seconds })
        yield* DurableActor.tell(yield* DurableActor.ref(Log, "log"), message)
        yield* table.add("last", { iso, seconds })
      })
    }
  }],
  "notices a deadline": [decides, handler(deadline, stored)],
  "notices a decision in a call": [decides, client(Effect.suspend(() => put(isLate())), stored)],
  "notices one in a result": [decides, { ...job(() => Effect.sync(() => new Put({ n: isLate() }))), ...stored }],
  "notices one in a table": [decides, doing(() => table.add("late", isLate()), stored)],
  "notices that timestamps are compared": [decides, handler(() => 0, { ...stored, ...writers })]
})

cases("a source from before the check does not escape", {
  "a variable": [/`now` .* holds Date.now/, given(Date.now, (now) => doing(() => now()))],
  "a variable, although variables are allowed": [
    /`random` .* holds Math.random/,
    given(Math, ({ random }) => doing(() => random(), { allow: ["variables"] }))
  ],
  "a bound function": [/holds performance.now/, given(performance.now.bind(performance), (now) => doing(() => now()))],
  "a default of a Schema": [
    /holds Date.now|reads the clock/,
    given(
      Schema.Struct({
        at: Schema.Number.pipe(
          Schema.withDecodingDefaultType(Effect.sync(Date.now)),
          Schema.withConstructorDefault(Effect.sync(Date.now))
        )
      }),
      (Row) => doing(() => Schema.decodeSync(Row)({}))
    )
  ],
  "a member": [reads, given({ now: Date.now }, (time) => doing(() => time.now()))],
  "an Effect": [reads, given(Effect.sync(Date.now), (now) => doing(() => now))],
  "a member that makes ids, as in the package uuid": [
    "holds",
    given({ randomUUID }, (native) => handler(() => parseInt(native.randomUUID(), 16)))
  ],
  "the Clock of a layer": [reads, stub(Effect.clockWith((clock) => Effect.succeed(clock.currentTimeMillis)))],
  "a function of a layer": [/Probe.Go.* draws/, stub(Effect.sync(({ random } = Math) => Effect.sync(() => random())))],
  "a layer that draws": [/layer of the services uses chance/, stub(Effect.map(Random.next, Effect.succeed))],
  "a layer that reads": [/layer of the services uses time/, stub(Effect.map(Effect.sync(Date.now), Effect.succeed))]
})

const fresh = (id: () => number) => handler((last) => [id()].map((next) => next === last ? -1 : next)[0]!)
const uuid = () => parseInt(crypto.randomUUID(), 16)

cases("chance", {
  "a rare branch": ["violated", handler(() => Effect.map(Random.next, (x) => bad(x < 0.01)))],
  "a narrow branch": [/draws a random number/, handler(() => bad(Math.abs(Math.random() - 0.3) < 0.01))],
  "each integer": [
    "violated",
    handler(() => Effect.map(Random.nextIntBetween(0, 9, { halfOpen: true }), (n) => bad(n === 7)))
  ],
  "each integer of node:crypto": ["violated", handler(() => bad(randomInt(2, 9) === 7))],
  "a single byte": [/draws a random number/, doing(() => crypto.getRandomValues(new Uint8Array(1)))],
  "UUIDs differ": ["holds", fresh(uuid)],
  "bytes differ": ["holds", fresh(() => randomBytes(16).readUInt32BE())],
  "a second run has another id": [
    "violated",
    doing(() => table.add(randomUUID(), 1), {
      maxFaults: 1,
      clients: { ann: go("a") },
      always: { once: ({ entriesOf }) => entriesOf(table).length < 2 }
    })
  ],
  "a pool of bytes": [
    /changes `offset`/,
    given(
      [randomBytes(1_024), 0] as [Buffer, number],
      ([pool, offset]) => doing(() => (offset += 16) > 1_024 && randomFillSync(pool))
    )
  ]
})

class Tally {
  #count = 0
  readonly add = () => this.#count++
}
const visits = new Map<string, number>()
const numbers = function*() {
  for (let n = 0;; n++) yield n
}

cases("state outside of the actors", {
  "a counter": [/Probe.Go changes `n` \(.*Hidden.slow.test.ts\)/, given(0, (n) => handler(() => bad(n++ > 20)))],
  "a variable of an activation": [/changes `n`/, waking((n = 0) => () => bad(n++ > 20))],
  "a flag that two runs restore": [/changes `isOn`/, given(false, (isOn) => doing(() => isOn = !isOn))],
  "a flag during a sleep": [
    /changes `isOn`/,
    given(false, (isOn) => doing(() => (isOn = !isOn, Effect.map(Effect.sleep(1), () => isOn && (isOn = false)))))
  ],
  "a Map of a module": [/changes `visits`/, doing(({ id }) => visits.set(id, 1))],
  "a nested member": [/changes `all`/, given({ rows: [{ n: 0 }] }, (all) => doing(() => all.rows[0]!.n++))],
  "a private field": [/changes `tally`/, given(new Tally(), (tally) => doing(() => tally.add()))],
  "a method without its object": [/`add`.* without its object/, given(new Tally(), ({ add }) => doing(() => add()))],
  "a Ref that a stub names": [
    /changes `ref`/,
    stub(Effect.map(Ref.make(0), (ref) => Effect.suspend(() => Effect.as(Ref.set(ref, 1), 0))))
  ],
  "a generator": [/changes `ids`/, given(numbers(), (ids) => doing(() => ids.next()))],
  "a Ref of a stub": [
    /changes (a Ref|a value of the services)/,
    stub(Effect.map(Ref.make(0), (ref) => Effect.as(Ref.set(ref, 1), 0)))
  ],
  "a variable behind Effect.fn": [
    /changes `n`/,
    given(0, (n) =>
      doing(
        Effect.fn("count")(function*() {
          yield* Effect.succeed(n++)
        })
      ))
  ],
  "a variable of a client": [/client ann changes `n`/, given(0, (n) => client(Effect.map(go("a"), () => n++)))],
  "an allowed log": ["holds", given([0], (log) => doing(() => log.push(1), { allow: ["variables"] }))],
  "an assertion": ["holds", doing(() => expect(1).toBe(1))],
  "what a claim collects": [
    "holds",
    given([0], (all) => handler((n) => n + 1, { always: { collects: () => all.push(1) > 0 } }))
  ],
  "the caches of Effect": [
    "holds",
    given(
      Chunk.append(Chunk.make(1, 2), 3),
      (chunk) => doing(() => [Chunk.toReadonlyArray(chunk), HashSet.make(chunk), Schema.decodeSync(Stamped)({ at: 1 })])
    )
  ]
})

const late = (self: Self) => Effect.delay(Effect.sync(() => self.send(Probe, "a", new Put({ n: -1 }))), 5)
const sends = (to: (n: number) => string) =>
  doing(
    (self) =>
      Effect.forEach([1, 2], (n) => Effect.map(Effect.sleep(0), () => self.send(Probe, to(n), new Put({ n }))), {
        concurrency: 2
      }),
    { clients: { ann: go("a") } }
  )

cases("what the check cannot follow", {
  "an unhandled rejection": [
    /Probe.Go throws in a callback/,
    doing(() => void Promise.reject(new Error("nobody listens")))
  ],
  "chance in a promise": [/draws a random number/, doing(async () => Math.random())],
  "a file": [/does I\/O \(.*Hidden/, doing(() => existsSync("."))],
  "a callback of a file": [/does I\/O/, doing(() => stat(".", () => {}))],
  "a real timer": [/sets a real timer/, given(setTimeout, (set) => doing(() => set(() => expect.fail(), 1)))],
  "an interval": [/leaves a fiber/, doing(() => setInterval(() => {}, 5))],
  "but runPromise": ["holds", doing(() => Effect.runPromise(Effect.void))],
  "runFork": [/leaves a fiber/, doing((self) => void Effect.runFork(late(self)))],
  "runSync with the clock": [reads, doing(() => Effect.runSync(Clock.currentTimeMillis))],
  "runSync with chance": [/draws/, doing(() => Effect.runSync(Random.nextIntBetween(0, 100, { halfOpen: true })))],
  "a daemon": [/leaves a fiber/, doing((self) => Effect.forkDetach(late(self)))],
  "endless sleeps": [/sleeps again and again/, client(Effect.forever(Effect.sleep(1)))],
  "a loop that waits for the clock": [
    /reads the clock again/,
    doing(() => {
      for (const end = Date.now() + 1; Date.now() < end;);
    }, stored)
  ],
  "a race": [
    /order of its fibers/,
    handler(() => Effect.race(Effect.as(Effect.sleep(0), 1), Effect.as(Effect.sleep(0), 2)))
  ],
  "concurrent sends to one actor": [/order of its fibers/, sends(() => "b")]
})

cases("what it follows", {
  "concurrent sends to two actors": ["holds", sends(String)],
  "concurrent asks": ["holds", doing(({ id }) => id === "a" && Effect.forEach(["c", "d"], go, { concurrency: 2 }))],
  "reminders after 1 and 60 minutes": [
    "holds",
    doing((self) => [1, 60].map((n) => self.remind(`${n}`, { after: n * 60_000 }, new Put({ n }))))
  ]
})

describe("a check", { concurrent: false }, () => {
  it("finds actors that ask each other", async () => {
    expect((await run(doing(({ id }) => go(id === "a" ? "b" : "a")))).text).toMatch(/violated: no deadlocks/)
  })

  it("keeps a symmetry although the clients make UUIDs", async () => {
    const add = Effect.suspend(() => Effect.andThen(go("a"), table.add(randomUUID(), 1)))
    const options = handler(() => 0, { clients: { ann: add, bob: add }, symmetry: ["ann", "bob"] })
    expect((await run(options)).text).toMatch(/^holds(?!.*symmetry was not used)/s)
  })

  it("restores the globals and the members that it has redirected", async () => {
    const time = { now: Date.now }
    const all = () => [time.now, Date, Date.now, Math.random, randomUUID, existsSync, setTimeout, process.hrtime]
    const before = all()
    await run(doing(() => time.now(), { maxClockJumps: 0 }))
    expect(all()).toEqual(before)
  })

  it("needs an assumption if there is no inspector", async ({ onTestFinished }) => {
    const connect = vi.spyOn(Session.prototype, "connect").mockImplementation(() => expect.fail("no inspector"))
    onTestFinished(() => connect.mockRestore())
    expect((await run(handler(() => 0))).text).toMatch(/^unknown.*cannot watch the variables/s)
    expect((await run(handler(() => 0, { allow: ["variables"] }))).text).toMatch(/^holds.*depends on a variable/s)
  })
})
