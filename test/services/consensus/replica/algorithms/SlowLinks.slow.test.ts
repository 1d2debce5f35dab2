/** Over slow links, a cluster works only if it sends few copies of each large message, and waits for them. */
import { Clock, Duration, Effect, Fiber, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { Shared } from "synod/node/internal/Incarnation"
import { expect, vi } from "vitest"
import { foundations, storyOn } from "../upgrade/mixedClusters.js"

const texts = ReplicatedStateMachine.machine("texts", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.Array(Schema.String),
  initial: [],
  apply: (all, text) => [text.startsWith("-") ? all : [...all, text], undefined]
})

const echoes = ReplicatedStateMachine.machine("echoes", {
  command: Schema.String,
  result: Schema.Uint8Array,
  state: Schema.Void,
  initial: undefined,
  apply: (_, size) => [undefined, new Uint8Array(Number(size) || 0)]
})

/** The digests of the commands with which the nodes start enter the log within this time. */
const digestsOfStart = Effect.sleep(2_000)

/** The bytes in a message. A batch also has its commands as values, which are not sent. */
const bytesIn = (value) => {
  if (value instanceof Uint8Array) return value.length
  if (typeof value !== "object" || value === null) return 0
  return value.bytes?.length ?? Object.values(value).reduce((sum, part) => sum + bytesIn(part), 0)
}

const cases = Object.entries({
  Raft: { "the log": 1_500_000, "a snapshot": 900_000 },
  "Multi-Paxos": { "the log": 1_500_000, "a snapshot": 900_000 },
  PBFT: { "a checkpoint in pages": 1_500_000, "a checkpoint": 500_000 }
}).flatMap(([foundation, sizes]) => Object.entries(sizes).map((one) => [foundation, ...one]))

for (const [foundation, what, bytes] of cases) {
  storyOn(foundation)(`a member gets ${what} over links that carry 50 kB a second`, function*(nodes) {
    yield* nodes.startAll(() => texts)
    const [{ leader }, clock, freeAt] = [yield* nodes.at("a").status, yield* Clock.Clock, {}]
    const slow = foundations[foundation].members.findLast((node) => node !== leader)
    nodes.link.delay = (from, to) => from === slow || to === slow ? Infinity : 0
    for (let i = 0; i < 40; i++) yield* nodes.at(leader).propose(i < 6 ? String(i).repeat(bytes / 6) : "small")
    // after a long log and a clean stop, the others no longer have the first entries
    for (let i = 0; i < (what === "a snapshot" ? 50 : 0); i++) yield* nodes.at(leader).propose("-".repeat(50_000))
    yield* Effect.repeat(nodes.at(leader).propose("-"), { times: what === "a snapshot" ? 79 : 0 })
    for (const node of what === "a snapshot" ? foundations[foundation].members.filter((one) => one !== slow) : []) {
      yield* Effect.andThen(nodes.restart(node, texts), Effect.sleep(2_000))
    }
    nodes.link.delay = (from, to, message) => {
      if (to !== slow) return 0
      const now = clock.currentTimeMillisUnsafe()
      return Math.ceil((freeAt[from] = Math.max(freeAt[from] ?? 0, now) + bytesIn(message) / 50) - now)
    }
    const countAt = (node) => nodes.at(node).read((all) => all.length, { timeout: 100_000 })
    expect(yield* countAt(slow)).toBe(yield* countAt(leader))
  })
}

/** Gives all links a rate in kB a second. Each message takes at least a millisecond, which keeps their order. */
const slowDown = (nodes, rate) =>
  Effect.map(Clock.Clock, (clock) => {
    const [freeAt, sent] = [{}, { bytes: 0 }]
    nodes.link.delay = (from, to, message) => {
      const [now, bytes] = [clock.currentTimeMillisUnsafe(), bytesIn(message)]
      sent.bytes += bytes
      return Math.ceil((freeAt[from + to] = Math.max(freeAt[from + to] ?? 0, now) + 1 + bytes / rate) - now)
    }
    return sent
  })

const statusAt = (nodes, node) => Effect.suspend(() => nodes.at(node).status)

/** Kills the leader, and returns the virtual milliseconds until the others serve again. */
const failover = (nodes) =>
  Effect.gen(function*() {
    const { leader } = yield* statusAt(nodes, "a")
    const killing = yield* Effect.forkChild(nodes.kill(leader))
    yield* Effect.sleep(1)
    const [time] = yield* Effect.timed(nodes.at(leader === "a" ? "b" : "a").propose("-", { timeout: 100_000 }))
    yield* Effect.andThen(Fiber.join(killing), nodes.start(leader, texts))
    return Duration.toMillis(time)
  })

for (const foundation of ["Raft", "Multi-Paxos"]) {
  const story = storyOn(foundation)
  const proposeAll = (nodes, node, count, bytes) =>
    Effect.forEach(
      Array.from({ length: count }, (_, i) => i),
      (i) => Effect.delay(nodes.at(node).propose("-".repeat(bytes), { timeout: 100_000 }), i),
      { concurrency: "unbounded" }
    )

  for (const [count, bytes, rate] of [[1, 900_000, 1_000], [10, 30_000, 100], [8, 7_000, 15]]) {
    for (const down of [[], ["c"]]) {
      const name = `${
        3 - down.length
      } members keep a leader for ${count} commands of ${bytes} bytes at ${rate} kB a second`
      story(name, function*(nodes) {
        yield* Effect.all([nodes.startAll(() => texts), ...down.map(nodes.kill)])
        const sent = yield* slowDown(nodes, rate)
        const round = Effect.all([proposeAll(nodes, "a", count, bytes), Effect.sleep(2_000), statusAt(nodes, "a")])
        yield* Effect.repeat(round, { times: 1 })
        const [{ term }, before] = [yield* statusAt(nodes, "a"), sent.bytes]
        expect((yield* Effect.repeat(round, { times: 1 }))[2].term).toBe(term)
        // in each of the two rounds, a command goes once to the leader and once to each follower, and the last ones may be repeated
        expect(sent.bytes - before).toBeLessThan(2 * 4 * count * bytes)
      })
    }
  }

  story("a member with an empty disk gets the state over slow links", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => texts), nodes.stop("c"), nodes.wipe("c")])
    for (let i = 0; i < 4; i++) yield* nodes.at("a").propose(String(i).repeat(100_000))
    yield* Effect.all([slowDown(nodes, 100), nodes.start("c", texts)])
    expect(yield* nodes.at("c").read((all) => all.length, { timeout: 30_000 })).toBe(7)
  })

  story("a machine keeps its leader while another one fills the links of its node", function*(nodes) {
    yield* nodes.startAll(() => texts)
    const [other] = yield* Effect.forEach(["a", "b", "c"], (node) => nodes.add(node, echoes))
    yield* Effect.all([other.propose(""), nodes.kill("c"), slowDown(nodes, 100)])
    const round = Effect.andThen(proposeAll(nodes, "a", 1, 150_000), Effect.delay(other.status, 1_000))
    const { term } = yield* Effect.repeat(round, { times: 2 })
    expect((yield* Effect.repeat(round, { times: 1 })).term).toBe(term)
  })

  story("the election timeout returns to its setting when the links are fast again", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => texts), slowDown(nodes, 100)])
    yield* Effect.repeat(proposeAll(nodes, "a", 1, 300_000), { times: 2 })
    nodes.link.delay = () => 0
    yield* Effect.sleep(100_000)
    expect(yield* failover(nodes)).toBeLessThan(1_500)
  })

  story("crashes of leaders under large commands do not lengthen the election timeout", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => texts), slowDown(nodes, 10_000)])
    for (let i = 0; i < 4; i++) {
      yield* Effect.all([proposeAll(nodes, "a", 4, 200_000), proposeAll(nodes, "b", 4, 200_000), Effect.sleep(1_000)])
      expect(yield* failover(nodes)).toBeLessThan(1_500)
      yield* Effect.sleep(2_000)
    }
  })

  for (const fate of ["lost", "delivered later"]) {
    story(`short partitions of leaders, whose messages are ${fate}, do not lengthen the timeout`, function*(nodes) {
      const [clock, cut, lastAt] = [yield* Clock.Clock, { node: "", until: 0 }, {}]
      yield* nodes.startAll(() => texts)
      nodes.link.delay = (from, to) => {
        const now = clock.currentTimeMillisUnsafe()
        const isCut = now < cut.until && [from, to].includes(cut.node)
        if (isCut && fate === "lost") return Infinity
        return (lastAt[from + to] = Math.max(lastAt[from + to] ?? 0, isCut ? cut.until : now) + 1) - now
      }
      const call = (node) =>
        Effect.suspend(() => nodes.at(node).propose("-".repeat(5_000), { timeout: fate === "lost" ? 5_000 : 1_000 }))
      for (const node of ["a", "b", "c"]) {
        yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.ignore(call(node)), 250)))
      }
      for (let i = 0; i < 4; i++) {
        const { leader } = yield* Effect.delay(statusAt(nodes, "a"), 2_000)
        Object.assign(cut, { node: leader, until: clock.currentTimeMillisUnsafe() + (fate === "lost" ? 8_000 : 4_000) })
        const call = nodes.at(leader === "a" ? "b" : "a").propose("-", { timeout: 2_000 })
        yield* Effect.all([call, Effect.sleep(cut.until - clock.currentTimeMillisUnsafe() + 3_000)], { concurrency: 2 })
      }
      expect(yield* Effect.delay(failover(nodes), 2_000)).toBeLessThan(1_500)
    })
  }

  story("a follower does not ask again for large results that are on their way", function*(nodes) {
    yield* nodes.startAll(() => echoes)
    const follower = (yield* statusAt(nodes, "a")).leader === "a" ? "b" : "a"
    const sent = yield* slowDown(nodes, 100)
    const times = Array.from({ length: 30 }, (_, i) => i < 10 ? i : 1_000 * (i - 9))
    const call = nodes.at(follower).propose("50000", { timeout: 60_000 })
    yield* Effect.forEach(times, (time) => Effect.delay(call, time), { concurrency: "unbounded" })
    expect(sent.bytes).toBeLessThan(2 * 30 * 50_000)
  })

  story("two members keep a leader for large results", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => echoes), nodes.kill("c"), slowDown(nodes, 100)])
    const calls = Effect.forEach(["a", "b"], (node) => nodes.at(node).propose("150000", { timeout: 60_000 }))
    const round = Effect.andThen(calls, Effect.delay(statusAt(nodes, "a"), 1_000))
    const { term } = yield* Effect.repeat(round, { times: 4 })
    expect((yield* Effect.repeat(round, { times: 1 })).term).toBe(term)
  })

  story("a follower that gets no entries repeats a large command that was lost", function*(nodes) {
    yield* nodes.startAll(() => texts)
    const { leader } = yield* statusAt(nodes, "a")
    const follower = leader === "a" ? "b" : "a"
    let losses = 1
    nodes.link.delay = (_, to, message) =>
      (to === follower && message.entries?.length > 0) || (bytesIn(message) > 10_000 && losses-- > 0) ? Infinity : 0
    yield* nodes.at(leader).propose("-")
    yield* nodes.at(follower).propose("-".repeat(20_000), { timeout: 5_000 })
  })

  story("a leader appends a large command once, although its followers are slow to store it", function*(nodes) {
    yield* Effect.andThen(nodes.startAll(() => texts), digestsOfStart)
    const { commitIndex, leader } = yield* statusAt(nodes, "a")
    const clock = yield* Clock.Clock
    const until = clock.currentTimeMillisUnsafe() + 3_000
    const isHeld = ({ match }) => match > commitIndex && clock.currentTimeMillisUnsafe() < until
    nodes.link.delay = (_, __, message) => isHeld(message) ? Infinity : 0
    yield* Effect.andThen(nodes.at(leader).propose("-".repeat(10_000)), Effect.sleep(500))
    expect((yield* statusAt(nodes, "a")).commitIndex).toBe(commitIndex + 1)
  })

  story("a large command that is lost on its way to the leader is repeated", function*(nodes) {
    yield* nodes.startAll(() => texts)
    const { leader } = yield* statusAt(nodes, "a")
    let losses = 2
    nodes.link.delay = (_, to, message) => to === leader && bytesIn(message) > 10_000 && losses-- > 0 ? Infinity : 0
    yield* nodes.at(leader === "a" ? "b" : "a").propose("-".repeat(100_000), { timeout: 2_000 })
    expect(losses).toBe(-1)
  })
}

storyOn("Raft")("requests that were lost on their way to the leader do not stay in the node", function*(nodes) {
  const reply = vi.spyOn(Shared.prototype, "answer")
  yield* Effect.andThen(nodes.startAll(() => texts), digestsOfStart)
  const follower = (yield* statusAt(nodes, "a")).leader === "a" ? "b" : "a"
  nodes.link.delay = (_, __, message) => message._tag === "Forward" ? Infinity : 0
  yield* Effect.repeat(Effect.flip(nodes.at(follower).propose("-", { timeout: 1_000 })), { times: 3 })
  nodes.link.delay = () => 0
  yield* Effect.repeat(Effect.delay(nodes.at(follower).propose("-"), 125_000), { times: 1 })
  const waiting = [...new Set(reply.mock.contexts)].map(({ questions }) => questions.size)
  reply.mockRestore()
  expect(waiting).toEqual([0, 0, 0])
})

storyOn("Raft")("the mark in an old answer to a heartbeat confirms no later read", function*(nodes) {
  yield* nodes.startAll(() => texts)
  const { leader } = yield* statusAt(nodes, "a")
  nodes.link.delay = (from) => from === leader ? 0 : 100
  yield* Effect.andThen(nodes.at(leader).propose("-".repeat(20_000)), Effect.sleep(200))
  nodes.link.delay = () => Infinity // some answers are still on their way
  expect(yield* Effect.flip(nodes.at(leader).read(() => 0, { timeout: 150 }))).toMatchObject({ _tag: "Unavailable" })
})

storyOn("Raft")("a leader with a quorum does not extend its timeout for a member that was away", function*(nodes) {
  yield* nodes.startAll(() => texts)
  const { leader } = yield* statusAt(nodes, "a")
  nodes.link.delay = (_, to) => to === (leader === "c" ? "b" : "c") ? Infinity : 0
  yield* Effect.andThen(nodes.at(leader).propose("-".repeat(100_000)), Effect.sleep(5_000))
  nodes.link.delay = () => 0
  yield* Effect.sleep(1_000)
  nodes.link.delay = () => Infinity
  // it checks its quorum every 300 ms, and steps down at the second check
  expect((yield* Effect.delay(statusAt(nodes, leader), 610)).role).not.toBe("leader")
})
