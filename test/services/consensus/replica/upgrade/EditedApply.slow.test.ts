/** A confirmed command never changes its result, whatever a later release or one member makes of it. */
import { Effect, Fiber, Option, Schema } from "effect"
import { Codec, PersistentMap, ReplicatedStateMachine } from "synod"
import { afterEach, expect, vi } from "vitest"
import { foundations, storyOn } from "./mixedClusters.js"

const account = (apply, more = {}) =>
  ReplicatedStateMachine.machine("account", {
    command: Schema.Int,
    result: Schema.Int,
    state: Schema.Int,
    initial: 0,
    apply,
    ...more
  })

const first = account((total, amount) => [total + amount, total + amount])
const withFee = account((total, amount) => [total + amount - 5, total + amount - 5])
const halved = account((total, amount) => [total + amount / 2, total + amount / 2])
const refactored = account((before, deposit) => {
  const after = deposit + before
  return [after, after]
})
const versioned = account((total, amount, version) => {
  const next = total + amount - (version < 2 ? 0 : 5)
  return [next, next]
}, { version: 2 })

/** All of these have one text of `apply`, as after an edit of a function that it calls. */
const charging = (fee: () => number) => account((total, amount) => [total + amount - fee(), total + amount - fee()])

const doubling = (factor) => account((total, amount) => [total + factor * amount, total + factor * amount])

const silent = (fee) =>
  account((all, amount) => [all.set("x", { total: (all.get("x")?.total ?? 0) + amount - fee }), undefined], {
    result: Schema.Void,
    state: Codec.persistentMap(Codec.fromSchema(Schema.Struct({ total: Schema.Int }))),
    initial: PersistentMap.empty()
  })

const filtered = (limit) => {
  const Small = Schema.Int.check(Schema.makeFilter((n) => n <= limit, { identifier: "Small" }))
  return account((total, amount) => [Small.make(total + amount), total + amount], { state: Small })
}

/** `apply` does not call the filter. The replica does, when it checks the new state. */
const capped = (limit) =>
  account(({ total }, amount) => [{ total: total + amount }, total + amount], {
    state: Schema.Struct({
      total: Schema.Int.check(Schema.makeFilter((n) => n <= limit, { identifier: "Capped" }))
    }),
    initial: { total: 0 }
  })

const withFields = (fields, more = {}) =>
  account((state, amount) => [{ ...state, total: state.total + amount }, state.total + amount], {
    state: Schema.Struct({ total: Schema.Int, ...fields }),
    initial: { total: 0, ...more }
  })

afterEach(() => void vi.unstubAllEnvs())

for (const [foundation, { members }] of Object.entries(foundations)) {
  const story = storyOn(foundation)
  const each = (f) => Effect.forEach(members, f)
  const reading = (nodes, node, f = (state) => state) =>
    Effect.suspend(() => nodes.at(node).read(f, { timeout: 3_000 }))

  const deposited = (nodes, releaseOf, node = "a") =>
    Effect.gen(function*() {
      yield* each((one) => nodes.start(one, releaseOf(one)))
      for (const _ of [1, 2]) yield* nodes.at(node).propose(100)
    })

  /** Kills all nodes, and starts them with a release. Returns the problems of those that refuse it. */
  const restarted = (nodes, release) =>
    Effect.gen(function*() {
      yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
      const failures = {}
      yield* each((node) =>
        Effect.catch(nodes.start(node, release), (error) => Effect.sync(() => failures[node] = String(error)))
      )
      return { ...yield* nodes.stopped, ...failures }
    })

  const refusing = (name, before, after, difference, total = (state) => state) =>
    story(`${name} is refused after a kill, and the earlier release has lost nothing`, function*(nodes) {
      yield* deposited(nodes, () => before)
      yield* Effect.sleep(200)
      // a member that has not learnt what is committed only lacks its majority
      expect(Object.values(yield* restarted(nodes, after)).join()).toContain(
        `give ${difference} than when they were confirmed`
      )
      expect(yield* each((node) => Effect.isSuccess(reading(nodes, node)))).not.toContain(true)
      expect(yield* restarted(nodes, before)).toEqual({})
      expect(yield* each((node) => reading(nodes, node, total))).toEqual(members.map(() => 200))
    })

  refusing("an edited `apply`", first, withFee, "other results")
  refusing("an edit of a machine without results", silent(0), silent(5), "another state", (all) => all.get("x").total)
  refusing("an edited filter", filtered(1_000), filtered(150), "other failures")
  refusing("a tightened filter on a value of the state", capped(1_000), capped(150), "other failures", (s) => s.total)

  story("a refactoring and a new field start after a kill", function*(nodes) {
    yield* deposited(nodes, () => withFields({}))
    yield* Effect.sleep(200)
    const later = foundation === "PBFT"
      ? withFields({})
      : withFields(
        {
          notes: Schema.Int.pipe(
            Schema.withDecodingDefaultType(Effect.succeed(7)),
            Schema.withConstructorDefault(Effect.succeed(7))
          )
        },
        { notes: 7 }
      )
    expect(yield* restarted(nodes, later)).toEqual({})
    expect(yield* nodes.at("b").propose(1)).toBe(201)
  })

  story("another text of `apply` is deployed node by node, and starts after a kill", function*(nodes) {
    yield* deposited(nodes, () => first)
    let total = 200
    for (const node of members) {
      yield* nodes.restart(node, refactored)
      for (const one of members) expect(yield* nodes.at(one).propose(1)).toBe(++total)
    }
    expect(yield* restarted(nodes, first)).toEqual({})
    expect(yield* reading(nodes, "c")).toBe(total)
  })

  story("an operator can accept the new results", function*(nodes) {
    yield* deposited(nodes, () => first)
    yield* Effect.sleep(200)
    const problem = Object.values(yield* restarted(nodes, withFee)).join()
    vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=([\w@-]+)/.exec(problem)[1])
    expect(yield* restarted(nodes, withFee)).toEqual({})
    expect(yield* reading(nodes, "b")).toBe(190)
  })

  story("a member with an edited `apply` stops before it answers, and the others go on", function*(nodes) {
    yield* deposited(nodes, () => first)
    yield* Effect.delay(nodes.restart("c", withFee), 2_000)
    yield* Effect.sleep(1_000)
    expect(yield* Effect.option(nodes.at("c").propose(100))).not.toMatchObject({ value: 295 })
    expect(Object.keys(yield* nodes.stopped)).toEqual(["c"])
    expect(yield* nodes.at("a").propose(100)).toBe(400)
    yield* nodes.restart("c", first)
    expect(yield* reading(nodes, "c")).toBe(400)
  })

  if (foundation === "PBFT") continue

  story("a higher version keeps the confirmed results", function*(nodes) {
    yield* deposited(nodes, () => first)
    expect(yield* restarted(nodes, versioned)).toEqual({})
    expect(yield* nodes.at("a").propose(100)).toBe(295)
    expect(yield* restarted(nodes, versioned)).toEqual({})
    expect(yield* reading(nodes, "b")).toBe(295)
  })

  story("a member that was down while the others confirmed shows no other state", function*(nodes) {
    yield* each((node) => nodes.start(node, charging(() => 0)))
    yield* Effect.delay(nodes.stop("c"), 1_000)
    for (const _ of [1, 2]) yield* nodes.at("a").propose(100)
    yield* Effect.sleep(2_000)
    const read = Effect.andThen(nodes.start("c", charging(() => 5)), reading(nodes, "c"))
    expect(yield* Effect.isSuccess(read)).toBe(false)
    expect(Object.keys(yield* nodes.stopped)).toEqual(["c"])
    yield* nodes.restart("c", charging(() => 0))
    expect(yield* reading(nodes, "c")).toBe(200)
  })

  for (const proposer of ["a", "c"]) {
    story(`only the member whose results differ stops, if ${proposer} proposes`, function*(nodes) {
      yield* deposited(nodes, (node) => charging(() => node === "c" ? 5 : 0), proposer)
      // on a shared log, a member may read the confirmation of a batch before it executes that batch
      const others = foundation === "a shared log" ? "(at|when they were confirmed)" : "at"
      expect(yield* nodes.stopped).toEqual({ c: expect.stringMatching(`give other results than ${others}`) })
      expect(yield* nodes.at("b").propose(100)).toBe(300)
      yield* nodes.restart("c", charging(() => 0))
      expect(yield* reading(nodes, "c")).toBe(300)
    })
  }

  if (foundation === "a shared log") {
    story("the digest is in the log when the caller gets its answer", function*(nodes) {
      yield* each((node) => nodes.start(node, first))
      yield* nodes.at("a").propose(0)
      yield* Effect.sleep(200)
      nodes.holdAppends("a", 50, { isLostInKill: true })
      expect(yield* nodes.at("a").propose(100)).toBe(100)
      expect(Object.keys(yield* restarted(nodes, halved))).toEqual(members)
      expect(yield* restarted(nodes, first)).toEqual({})
      expect(yield* reading(nodes, "b")).toBe(100)
    })
    continue
  }

  // the journal gets notes, a stop takes a snapshot, and the members compare their states after ten seconds
  for (const [end, millis] of [["kill", 3_000], ["stop", 3_000], ["kill", 20_000]] as const) {
    story(
      `an edit that has met batches without digests is rolled back by a ${end} after ${millis} ms`,
      function*(nodes) {
        yield* each((node) => nodes.start(node, first))
        yield* Effect.delay(nodes.stop("c"), 1_000)
        for (const _ of [1, 2]) yield* nodes.at("a").propose(100)
        yield* nodes.kill("a")
        yield* nodes.start("a", first)
        yield* nodes.start("c", withFee)
        yield* Effect.delay(nodes[end]("c"), millis)
        yield* nodes.start("c", first)
        expect(yield* reading(nodes, "c")).toBe(200)
        expect(yield* nodes.stopped).toEqual({})
      }
    )
  }

  /** Confirms a command of which only the leader has the digest, and kills all nodes. One follower may even lack its entry. */
  const killedAfterAnswer = (nodes, isOneLacking = false) =>
    Effect.gen(function*() {
      yield* each((node) => nodes.start(node, doubling(1)))
      yield* Effect.andThen(nodes.at("a").propose(0), Effect.sleep(2_000))
      const { leader } = yield* nodes.at("a").status
      const followers = members.filter((node) => node !== leader)
      nodes.link.delay = (from, to, { entries }) =>
        from === leader && (!entries?.length || (isOneLacking && to === followers[0])) ? Infinity : 0
      expect(yield* nodes.at(leader).propose(100)).toBe(100)
      yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
      nodes.link.delay = () => 0
      return { leader, followers }
    })

  for (const [lateMillis, isOneLacking] of [[0, false], [0, true], [4_000, false], [4_000, true]] as const) {
    const name = `no member changes a result that only the leader knows, which starts ${lateMillis} ms after them`
    story(isOneLacking ? `${name}, if one lacks the command` : name, function*(nodes) {
      const { followers, leader } = yield* killedAfterAnswer(nodes, isOneLacking)
      for (const node of followers) yield* nodes.start(node, doubling(2))
      const read = (node) => Effect.option(nodes.at(node).read((total) => total, { timeout: 15_000 }))
      const reads = yield* Effect.forkChild(Effect.forEach(followers, read, { concurrency: "unbounded" }))
      yield* Effect.delay(nodes.start(leader, doubling(2)), lateMillis)
      expect(yield* Fiber.join(reads)).toEqual([Option.none(), Option.none()])
      expect(Object.values(yield* nodes.stopped).join()).toContain("give other results than when they were confirmed")
      expect(yield* restarted(nodes, doubling(1))).toEqual({})
      expect(yield* each((node) => reading(nodes, node))).toEqual([100, 100, 100])
    }, 3)
  }

  story("a majority serves after a kill although the leader stays away", function*(nodes) {
    const { followers } = yield* killedAfterAnswer(nodes)
    for (const node of followers) yield* nodes.start(node, doubling(1))
    expect(yield* nodes.at(followers[0]).propose(1, { timeout: 8_000 })).toBe(101)
  })

  story("a majority that has all digests does not wait for the others", function*(nodes) {
    yield* Effect.andThen(deposited(nodes, () => first), Effect.sleep(200))
    yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
    for (const node of ["a", "b"]) yield* nodes.start(node, first)
    expect(yield* reading(nodes, "a")).toBe(200)
  })

  story("the digest is durable when the caller gets its answer", function*(nodes) {
    yield* each((node) => nodes.start(node, first))
    yield* nodes.at("a").propose(0)
    const { leader } = yield* nodes.at("a").status
    expect(yield* nodes.at(members.find((node) => node !== leader)).propose(100)).toBe(100)
    expect(Object.keys(yield* restarted(nodes, halved))).toContain(leader)
  })
}
