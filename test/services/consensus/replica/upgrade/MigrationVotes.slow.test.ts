/** Two releases have a migration for the same version, and its code differs. */
import { Effect, Schema } from "effect"
import { Codec, ReplicatedStateMachine } from "synod"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { controlBatch } from "synod/services/consensus/internal/replica/controlEntries"
import { diskMachine } from "synod/services/consensus/internal/replica/disk/machine"
import { Ballots } from "synod/services/consensus/internal/replica/outcomes/Ballots"
import { agree, digestOf } from "synod/services/consensus/internal/replica/outcomes/digests"
import { expect, it, vi } from "vitest"
import { storyOn } from "./mixedClusters.js"

const from = ReplicatedStateMachine.machine("count", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.Int,
  initial: 0,
  apply: (count) => [count + 1, undefined]
})

const release = (factor, fields = {}, more = {}) =>
  ReplicatedStateMachine.machine("count", {
    command: Schema.String,
    result: Schema.Void,
    state: Schema.Struct({ count: Schema.Int, ...fields }),
    initial: { count: 0, ...more },
    version: 2,
    migration: { from, state: (count) => ({ count: count * factor, ...more }) },
    apply: (state) => [{ ...state, count: state.count + 1 }, undefined]
  })

const byHand: Codec.Codec<number> = { encode: (n, writer) => writer.varint(n), decode: (reader) => reader.varint() }

const withCodec = (state) => (factor) =>
  ReplicatedStateMachine.machine("count", {
    command: Schema.String,
    result: Schema.Int,
    state,
    initial: { count: 0 },
    version: 2,
    migration: { from, state: (count) => ({ count: count * factor }), result: () => 0 },
    apply: ({ count }) => [{ count: count + 1 }, count + 1]
  })

const releases = {
  "a codec written by hand": withCodec({
    encode: ({ count }, writer) => writer.varint(count),
    decode: (reader) => ({ count: reader.varint() })
  }),
  "the order of a map": (factor) =>
    ReplicatedStateMachine.machine("count", {
      command: Schema.String,
      result: Schema.Void,
      state: Schema.ReadonlyMap(Schema.String, Schema.Int).annotate({ identifier: "ReadonlyMapFromSelf" }),
      initial: new Map(),
      version: 2,
      migration: { from, state: (count) => new Map((factor > 1 ? ["x", "y"] : ["y", "x"]).map((key) => [key, count])) },
      apply: (state) => [state, undefined]
    }),
  "such a codec for a field": withCodec(Codec.combine([byHand], ({ count }) => [count], (count) => ({ count })))
}

const counting = {
  engine: DiskMap.engine,
  command: Schema.String,
  result: Schema.Int,
  apply: (map) => (map.set("count", String(Number(map.get("count") ?? 0) + 1)), Number(map.get("count")))
}

/** Each start needs a machine of its own. */
const onDisk = (factor?: number) =>
  diskMachine(
    "count",
    factor === undefined ? counting : {
      ...counting,
      version: 2,
      migration: { from: counting, state: (map) => map.set("count", String(factor * Number(map.get("count")))) }
    }
  )

const otherState = "and the members that agree with it, so their code differs"

/** Collects what stale reads at a node return, one in each millisecond. */
const watching = (nodes, node, f) =>
  Effect.gen(function*() {
    const seen = new Set()
    const read = Effect.suspend(() => nodes.at(node).read(f, { level: "stale", timeout: 20 }))
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.ignore(Effect.map(read, (one) => seen.add(one))), 1)))
    return seen
  })

const countsAt = ({ at }, some) => Effect.forEach(some, (node) => at(node).read(({ count }) => count))

for (const foundation of ["Raft", "Multi-Paxos", "a shared log"]) {
  const story = storyOn(foundation)

  story("a member whose migration gives another state is outvoted, and keeps none of it", function*(nodes) {
    yield* nodes.startAll(() => from)
    for (const [node, factor] of [["a", 1], ["c", 100], ["b", 1]]) yield* nodes.restart(node, release(factor))
    expect(yield* Effect.delay(Effect.option(countsAt(nodes, ["c"])), 3_000)).not.toMatchObject({ value: [300] })
    // on a shared log it restarts from the snapshot of the others
    const stopped = foundation === "a shared log" ? {} : { c: expect.stringContaining(otherState) }
    expect(yield* nodes.stopped).toEqual(stopped)
    yield* nodes.restart("c", release(1))
    expect(yield* countsAt(nodes, ["a", "b", "c"])).toEqual([3, 3, 3])
  })

  for (const way of ["a third member", "one release"]) {
    story(`two members with different migrations say so, and wait for ${way}`, function*(nodes) {
      yield* nodes.startAll(() => from)
      yield* Effect.all([nodes.restart("a", release(100)), nodes.restart("b", release(2)), Effect.sleep(1_000)])
      // a shared log forgets a member that has stopped, whereas the others need its new release before they migrate
      if (foundation === "a shared log") yield* nodes.stop("c")
      else {
        nodes.link.delay = (_, to, { _tag }) => to === "c" && (_tag === "Append" || _tag === "Accept") ? Infinity : 0
        yield* nodes.restart("c", release(2))
      }
      const tie = expect.stringContaining("no state has a majority yet")
      expect(yield* nodes.stopped).toMatchObject({ a: tie, b: tie })
      if (way === "one release") yield* nodes.restart("a", release(2))
      else if (foundation === "a shared log") yield* nodes.start("c", release(2))
      else nodes.link.delay = () => 0
      expect(yield* Effect.delay(countsAt(nodes, ["b"]), 8_000)).toEqual([6])
    })
  }

  story("a later release with a new default starts after a migration and a kill", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => from), nodes.deploy(release(1)), Effect.sleep(2_000)])
    yield* Effect.forEach(["a", "b", "c"], nodes.kill, { concurrency: "unbounded" })
    yield* nodes.newNetwork ?? Effect.void
    const later = release(
      1,
      {
        tier: Schema.Int.pipe(
          Schema.withDecodingDefaultType(Effect.succeed(7)),
          Schema.withConstructorDefault(Effect.succeed(7))
        )
      },
      { tier: 7 }
    )
    yield* Effect.forEach(["a", "b", "c"], (node) => nodes.start(node, later), { concurrency: 3 })
    yield* Effect.sleep(5_000) // on a shared log, a member may learn of its leader only at its next look
    expect(yield* countsAt(nodes, ["a", "b", "c"])).toEqual([3, 3, 3])
  })
}

/** Only a and b run, and their migrations differ. */
const tied = (nodes) =>
  Effect.all([
    nodes.startAll(() => from),
    nodes.restart("a", release(100)),
    nodes.restart("b", release(2)),
    nodes.stop("c"),
    Effect.sleep(4_000)
  ])

storyOn("a shared log")("a tie outlasts the restarts of a deploy, and the new release migrates", function*(nodes) {
  yield* tied(nodes)
  for (const node of ["b", "a"]) {
    yield* Effect.all([nodes.stop(node), Effect.sleep(3_000), nodes.start(node, release(7))])
  }
  expect(yield* countsAt(nodes, ["a", "b"])).toEqual([21, 21])
})

/** `longest` is the length of the longest key. The release with a `count` migrates to it. */
const withKeys = (longest: number, count?: number) => {
  const key = Schema.String.check(Schema.makeFilter(({ length }) => length <= longest, { identifier: "Key" }))
  return ReplicatedStateMachine.machine("count", {
    command: Schema.String,
    result: Schema.Void,
    state: Schema.Struct({ count: Schema.Int, keys: Schema.Record(key, Schema.Int) }),
    initial: { count: 0, keys: {} },
    ...count && { version: 2, migration: { from: withKeys(longest), state: (state) => ({ ...state, count }) } },
    apply: (state, name) => [{ ...state, keys: { ...state.keys, [name]: 1 } }, undefined]
  })
}

storyOn("a shared log")("the winner of a tie on keys does not decide a migration that follows", function*(nodes) {
  yield* nodes.startAll(() => withKeys(3))
  yield* Effect.all([nodes.restart("a", withKeys(3, 100)), nodes.restart("b", withKeys(9, 2)), Effect.sleep(1_000)])
  for (const node of ["a", "b"]) nodes.holdAppends(node, 10)
  const propose = (i) => Effect.suspend(() => nodes.at("ab"[i % 2]).propose(`long${i % 7}`, { timeout: 3_000 }))
  const calls = Array.from({ length: 200 }, (_, i) => Effect.exit(Effect.delay(propose(i), 5 * i)))
  yield* Effect.all([...calls, Effect.delay(nodes.stop("c"), 100)], { concurrency: "unbounded" })
  const tie = expect.stringContaining("no state has a majority yet")
  expect(yield* nodes.stopped).toMatchObject({ a: tie, b: tie })
})

storyOn("a shared log")("an operator decides a tie with a node that is gone", function*(nodes) {
  yield* Effect.addFinalizer(() => Effect.sync(vi.unstubAllEnvs))
  yield* Effect.all([tied(nodes), nodes.stop("a")])
  vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(\S+)/.exec((yield* nodes.stopped).b)[1])
  yield* nodes.restart("b", release(2))
  expect(yield* countsAt(nodes, ["b"])).toEqual([6])
})

for (const foundation of ["Raft", "Multi-Paxos"]) {
  const story = storyOn(foundation)
  const diskCounts = ({ at }) =>
    Effect.forEach(["a", "b", "c"], (node) => at(node).read((held) => held.data.get("count")))

  for (const [what, releaseOf] of Object.entries(releases)) {
    story(`the vote covers ${what}`, function*(nodes) {
      yield* nodes.startAll(() => from)
      yield* Effect.forEach(["a", "b", "c"], nodes.stop)
      for (const [node, factor] of [["a", 1], ["c", 100], ["b", 1]]) yield* nodes.start(node, releaseOf(factor))
      expect(yield* nodes.stopped).toEqual({ c: expect.stringContaining(otherState) })
    })
  }

  story("an outvoted member that restarts answers no read through its migration", function*(nodes) {
    yield* nodes.startAll(() => from)
    for (const [node, factor] of [["a", 1], ["c", 100], ["b", 1]]) yield* nodes.restart(node, release(factor))
    expect(yield* nodes.stopped).toEqual({ c: expect.stringContaining(otherState) })
    nodes.link.delay = (_, to) => to === "c" ? 200 : 0
    const seen = yield* watching(nodes, "c", ({ count }) => count)
    yield* Effect.andThen(Effect.ignore(nodes.restart("c", release(100))), Effect.sleep(1_000))
    expect([...seen]).toEqual([])
  })

  story("a stale read during the vote gets the new type", function*(nodes) {
    yield* nodes.startAll(() => from)
    nodes.link.delay = () => 10
    yield* nodes.restart("a", release(2))
    const seen = yield* watching(nodes, "a", ({ count }) => count)
    yield* Effect.all([nodes.restart("b", release(2)), nodes.restart("c", release(2)), Effect.sleep(3_000)])
    expect([...seen]).toEqual([6])
  })

  for (const role of ["leader", "follower"]) {
    story(`on disk, no caller sees what the other migration of a ${role} has given`, function*(nodes) {
      nodes.useDisks()
      yield* nodes.startAll(() => onDisk())
      yield* Effect.all([nodes.restart("a", onDisk(100)), nodes.restart("b", onDisk(2)), Effect.sleep(1_000)])
      const leader = role === "leader" ? "a" : "b"
      if ((yield* nodes.at("a").status).leader !== leader) yield* nodes.at("c").transferLeadership({ to: leader })
      nodes.link.delay = (_, to, { _tag }) => _tag === "Forwarded" ? 1 : to === "b" ? 40 : 10
      const [seen, results] = [yield* watching(nodes, "a", (held) => held.data.get("count")), []]
      // b does not know that the migration is due, so its commands follow that entry closely
      nodes.link.isUnmet = (node, other) => role === "leader" && node === "b" && other === "c"
      const propose = (node) => Effect.map(nodes.at(node).propose("", { timeout: 20_000 }), (one) => results.push(one))
      const calls = Effect.forEach(
        Array.from({ length: 60 }, (_, i) => i),
        (i) => Effect.ignore(Effect.delay(Effect.suspend(() => propose("ab"[i % 2])), 5 * i)),
        { concurrency: "unbounded" }
      )
      yield* nodes.stop("c")
      yield* Effect.all([calls, Effect.delay(nodes.start("c", onDisk(2)), 100)], { concurrency: 2 })
      nodes.link.isUnmet = undefined
      expect(yield* nodes.stopped).toEqual({})
      expect([...seen, ...results].filter((one) => Number(one) > 200)).toEqual([])
      expect(yield* diskCounts(nodes)).toEqual(Array(3).fill(String(Math.max(...results))))
      expect((yield* nodes.at("a").status).repair).toMatchObject({ isComplete: true, setAside: [expect.any(String)] })
    })
  }

  story("on disk, members without snapshots copy the state that an operator has chosen", function*(nodes) {
    nodes.useDisks()
    yield* Effect.addFinalizer(() => Effect.sync(vi.unstubAllEnvs))
    yield* nodes.startAll(() => onDisk())
    yield* Effect.forEach(["a", "b", "c"], nodes.kill, { concurrency: 3 })
    yield* Effect.forEach(["a", "b", "c"], (node, i) => nodes.start(node, onDisk(2 + i)), { concurrency: 3 })
    const refusal = yield* Effect.flip(Effect.delay(nodes.at("b").read(() => 0, { timeout: 100 }), 4_000))
    yield* nodes.stop("b")
    vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=([\w-]+)/.exec(refusal.message)[1])
    yield* nodes.start("b", onDisk(3))
    expect(yield* Effect.delay(nodes.stopped, 3_000)).toEqual({})
    expect(yield* diskCounts(nodes)).toEqual(["9", "9", "9"])
  })

  for (const leader of ["a", "b"]) {
    story(
      `on disk, a copy of the state of ${leader} does not outvote another member, and an operator decides`,
      function*(nodes) {
        nodes.useDisks()
        yield* nodes.startAll(() => onDisk())
        yield* Effect.addFinalizer(() => Effect.sync(vi.unstubAllEnvs))
        yield* Effect.all([nodes.stop("c"), nodes.wipe("c")])
        // after a long log and a clean stop, the others no longer have the first entries
        for (let i = 0; i < 150; i++) yield* nodes.at("a").propose(i < 50 ? "-".repeat(50_000) : "")
        yield* Effect.all([nodes.restart("a", onDisk(100)), Effect.sleep(2_000), nodes.restart("b", onDisk(2))])
        yield* Effect.delay(nodes.at("b").transferLeadership({ to: leader }), 2_000)
        nodes.link.delay = (_, to) => to === "c" ? 100 : 0
        yield* nodes.start("c", onDisk(2))
        expect(yield* Effect.flip(Effect.delay(diskCounts(nodes), 8_000))).toMatchObject({ _tag: "Unavailable" })
        vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(\S+)/.exec((yield* nodes.stopped).b)[1])
        expect(yield* Effect.delay(nodes.stopped, 6_000)).toEqual({})
        expect(yield* diskCounts(nodes)).toEqual(["306", "306", "306"])
      }
    )
  }
}

it("only a release that migrates to the same Schema compares its values with those of a vote", () => {
  const [voted, own] = [1, 2].map((values) => digestOf([], { lost: 0 }, values))
  const outcomes = [{ index: 5, digest: voted, schema: 7 }]
  const vote = controlBatch({ _tag: "Outcomes", voter: "a", quorum: 1, applied: 5, choices: 0, outcomes })
  const agreesUnder = (schema) => agree(new Ballots(undefined, 0, [schema]).read(vote, 6).outcomes.get(5).digest, own)
  expect([7, 8].map(agreesUnder)).toEqual([false, true])
})
