// Crashed stores of durable actors, and an archive. Each has states, keys, waiting sends, jobs, reminders, events, dead
// letters, a deleted actor, and actors of an earlier version. They were written with a clock that showed the year 2020,
// and their keys last for 300 years.
import { Effect, Exit, Layer, Option, Stream } from "effect"
import { describe, it } from "node:test"
import { ActorArchive, ActorStore, DurableActor, DurableActors, MultiPaxos, Network, Raft } from "synod"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { Account, Book, Cents, Get, Inbox, Letters, Post, Wallet } from "./actorTypes.mjs"
import { dataOf, matches, needsPostgres, onDisk, range, within, withPostgres } from "./support.mjs"

const { path, recorded } = dataOf("6cd13a3")
const patience = 90_000

/** A value as this version recorded it. */
const json = (value) => {
  if (typeof value === "bigint") return `${value}n`
  if (typeof value !== "object" || value === null) return value ?? null
  if (Array.isArray(value)) return value.map(json)
  if (value instanceof Date) return value.toISOString()
  if (Option.isOption(value)) return json(Option.toArray(value))
  return Object.fromEntries(Object.entries(value).map(([field, part]) => [field, json(part)]))
}

const same = (actual, expected) => matches(json(actual), json(expected))

/** Repeats `read` until it returns what is expected. Fails with the difference after `patience`. */
const reaches = (read, expected) =>
  Effect.gen(function*() {
    for (const end = performance.now() + patience;; yield* Effect.sleep(100)) {
      const found = yield* read
      const compared = yield* Effect.exit(Effect.sync(() => same(found, expected)))
      if (Exit.isSuccess(compared) || performance.now() > end) return yield* compared
    }
  })

const list = Stream.runCollect
const { ask, ref, tell } = DurableActor
const call = (type, id, message, options) => Effect.flatMap(ref(type, id), (actor) => ask(actor, message, options))
const failureOf = (effect) =>
  Effect.match(effect, { onFailure: (error) => error, onSuccess: () => ({ _tag: "an answer", reason: "an answer" }) })

const types = [Account, Inbox, Wallet]
const hosting = (effect) =>
  Effect.provide(effect, DurableActors.layer(types, { keyLifetime: "110000 days", timeout: patience }))

/** Everything was written twice. Of a crashed folder, the snapshot has "early", and only the log has "late". */
const rounds = ["early", "late"]
const profileOf = (i) => ({
  text: `text ${i} \u00e9\u{1F600} `.repeat(i === 3 ? 400 : 1),
  opened: new Date(1_500_000_000_000 + i),
  serial: -(7n ** BigInt(9 * i)),
  rate: i % 2 ? Option.some(i / 8) : Option.none()
})
const idsOf = (round) =>
  ["/a/b", " \u00e9\u{1F600}", "\u0000\t'\\", "x".repeat(3_000), ...range(6)].map((end) => `${round}${end}`)
const bookings = [10, 20, 30, 40, 50, 60]
const overdraw = (round) =>
  Effect.map(
    failureOf(call(Account, round, new Book({ cents: -5 }), { key: "too early" })),
    ({ _tag, missing }) => [_tag, missing]
  )
const book = (round) =>
  Effect.forEach(bookings, (cents) => call(Account, round, new Book({ cents }), { key: `order ${cents} \u00e9` }))

const sorted = (stream, fields) =>
  Effect.map(
    list(stream),
    (all) => all.map((item) => JSON.stringify(json(fields(item)))).sort().map((text) => JSON.parse(text))
  )
const contentOf = (message) => [message?._tag, message?.text ?? message?.cents]
const stored = Effect.all({
  ids: Effect.forEach(types, (type) => sorted(DurableActors.ids(type), (id) => [id.slice(0, 20), id.length])),
  reminders: sorted(
    DurableActors.reminders,
    ({ due, id, message, name, repeats, type, version }) => ({
      type,
      id,
      name,
      due,
      repeats,
      version,
      message: contentOf(message)
    })
  ),
  deadLetters: sorted(
    DurableActors.deadLetters,
    ({ cause, id, message, tag, time, type, version }) => ({
      type,
      id,
      tag,
      time,
      version,
      hasCause: cause.includes("not yet"),
      message: contentOf(message)
    })
  )
})

const eventsOf = (id, after, count) =>
  Effect.flatMap(
    ref(Account, id),
    (actor) => Effect.timeout(list(Stream.take(DurableActor.events(actor, { after }), count)), patience)
  )
const numbered = (first, amounts) => amounts.map((booked, i) => ({ number: first + i, event: { booked } }))
const states = Effect.all({
  accounts: Effect.forEach(rounds, (round) => call(Account, round, new Get())),
  inboxes: Effect.forEach(rounds, (round) => call(Inbox, round, new Letters())),
  wallets: Effect.forEach(["unmigrated", "migrated", "waiting"], (id) => call(Wallet, id, new Cents()))
})

const openActors = async (store, expected) => {
  const final = {
    accounts: rounds.map((round) => ({
      cents: 211,
      profile: null,
      notes: [`charged ${expected.jobKeys[round]}`, "cron", "every", "once", "printed", "resent"]
    })),
    inboxes: rounds.map(() => [1, 2, 3, 4, 5, 6]),
    wallets: [700, 802, 1_600]
  }
  /** Reads the states that never change, and repeats the calls with a key. None of these may be executed again. */
  const unchanged = (round) =>
    Effect.gen(function*() {
      const profiles = yield* Effect.forEach(idsOf(round), (id) => call(Account, id, new Get()), {
        concurrency: "unbounded"
      })
      same(profiles, idsOf(round).map((_, i) => ({ cents: 0, profile: profileOf(i), notes: [] })))
      same([yield* book(round), yield* overdraw(round)], [[10, 30, 60, 100, 150, 210], ["NotEnough", 5]])
      same(
        (yield* failureOf(call(Account, round, new Book({ cents: 11 }), { key: "order 10 \u00e9" }))).reason,
        "KeyReused"
      )
      yield* tell(yield* ref(Account, round), new Post({ numbers: [1, 2] }), { key: "post" })
    })

  await within(
    store,
    Effect.gen(function*() {
      same(yield* Effect.provide(stored, DurableActors.layerCaller(types, { timeout: patience })), expected.stored) // without a host, nothing moves
      yield* hosting(Effect.gen(function*() {
        yield* DurableActors.resume("store") // an import has paused it
        for (const round of rounds) {
          yield* unchanged(round)
          same(yield* eventsOf(round, 2, 4), numbered(3, [30, 40, 50, 60]))
          yield* call(Account, round, new Book({ cents: 1 }))
          yield* tell(yield* ref(Account, round), new Post({ numbers: [6] }))
          same(
            [yield* call(Account, `${round} closed`, new Book({ cents: 2 })), yield* eventsOf(`${round} closed`, 1, 1)],
            [2, numbered(2, [2])]
          )
        }
        for (const { key } of yield* list(DurableActors.deadLetters)) same(yield* DurableActors.resend(key), true)
        yield* reaches(states, final)
      }))
    })
  )

  await within(
    store,
    hosting(Effect.gen(function*() {
      for (const round of rounds) {
        yield* unchanged(round)
        same(yield* eventsOf(round, 3, 4), numbered(4, [40, 50, 60, 1]))
      }
      same(yield* states, final)
      const { deadLetters, reminders } = yield* stored
      const next = reminders.map((
        { due, id, name: kind }
      ) => [id, kind, kind === "cron" ? due.slice(5, 16) : due >= "2300"])
      same(
        { deadLetters, next },
        {
          deadLetters: [],
          next: rounds.flatMap((id) => [[id, "cron", "06-30T23:30"], [id, "every", true], [id, "far", true]])
        }
      )
    }))
  )
}

const alone = { node: "a", nodes: ["a"], timeout: patience }
const replicated = (name, store, consensus = Raft.layer(alone)) => onDisk(store, consensus, path(name), 65_536)

describe("durable actors", { concurrency: true }, () => {
  it("actors-raft", ({ name }) => openActors(replicated(name, ActorStore.layerConsensus), recorded[name]))

  it("actors-pages", ({ name }) => {
    const consensus = MultiPaxos.layer({ ...alone, pagedImageBytes: 2_048 })
    return openActors(replicated(name, ActorStore.layerConsensus, consensus), recorded[name])
  })

  it("actors-disk", ({ name }) => openActors(replicated(name, DiskActorStore.layer), recorded[name]))

  it("archive", async ({ name }) => {
    const store = replicated(name, ActorStore.layerConsensus)
    await within(store, ActorArchive.importFile(path("actors.archive")))
    await openActors(store, recorded[name])
  })
})

// the start of the server blocks this process, so no other store may run meanwhile
it("actors-postgres", needsPostgres, ({ name }) =>
  withPostgres(path(`${name}.sql`), (url) => {
    const store = PostgresActorStore.layerConnect({ url }, { node: "a", timeout: patience })
    return openActors(Layer.provide(store, Network.layerMemory()), recorded[name])
  }))
