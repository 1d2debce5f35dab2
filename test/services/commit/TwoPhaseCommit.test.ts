import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { IllegalTransaction, Transient, VoteNo } from "synod/services/commit/AtomicCommit"
import type { Participant } from "synod/services/TwoPhaseCommit"
import { enlist } from "synod/services/TwoPhaseCommit"
import type { Order } from "./support.js"
import { going, ground, Recording, start } from "./support.js"

const one = Effect.gen(function*() {
  const [p, q] = [new Recording("p"), new Recording("q")]
  const { commit } = yield* start(yield* ground, { node: "a", nodes: ["a"], participants: [p, q] })
  const run = (first: Order, second: Order) => commit.run([enlist(p, first), enlist(q, second)])
  return { commit, run, p, q }
})

const elapsed = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.gen(function*() {
    const before = yield* Clock.currentTimeMillis
    const value = yield* effect
    return [value, (yield* Clock.currentTimeMillis) - before] as const
  })

describe("the outcome", () => {
  it.effect("is commit if all vote yes, and all participants commit", () =>
    Effect.gen(function*() {
      const { commit, p, q } = yield* one
      const outcome = yield* going(commit.run([enlist(p, {}), enlist(q, {})], { await: "allAcked" }))
      expect(outcome._tag).toBe("Committed")
      expect([[...p.committed], [...q.committed]]).toEqual([[outcome.tx], [outcome.tx]])
      expect(yield* going(commit.outcome(outcome.tx))).toBe("Committed")
    }))

  it.effect("is returned when all participants have committed", () =>
    Effect.gen(function*() {
      const { p, run } = yield* one
      p.failures = 3
      const { tx } = yield* going(run({}, {}))
      expect([...p.committed]).toEqual([tx])
    }))

  it.effect("is not returned while a participant stays away", () =>
    Effect.gen(function*() {
      const { p, run } = yield* one
      p.failures = Infinity
      const running = yield* Effect.forkChild(run({}, {}))
      yield* going(Effect.sleep("1 minute"), 1_000)
      expect((yield* Effect.sync(() => Option.fromUndefinedOr(running.pollUnsafe())))._tag).toBe("None")
      p.failures = 0
      expect([(yield* going(Fiber.join(running), 1_000))._tag, p.committed.size]).toEqual(["Committed", 1])
    }))

  it.effect("is abort at the first no: no caller waits for a slow vote, and no participant stays prepared", () =>
    Effect.gen(function*() {
      const { commit, p, q, run } = yield* one
      const [outcome, millis] = yield* going(elapsed(run({ vote: "no" }, { after: 400 })))
      expect(outcome).toMatchObject({
        _tag: "Aborted",
        reason: "VotedNo",
        culprit: { node: "a", participant: "p", detail: "sold out" }
      })
      expect(millis).toBeLessThan(100)
      yield* going(Effect.sleep(500))
      expect([p.calls, q.calls]).toEqual([["prepare", "abort"], ["prepare", "abort"]])
      expect(yield* going(commit.outcome(outcome.tx))).toBe("Aborted")
    }))

  it.effect("names a deadlock, and a participant that threw or left", () =>
    Effect.gen(function*() {
      const { run } = yield* one
      expect(yield* going(run({}, { vote: "deadlock" }))).toMatchObject({ reason: "Deadlock" })
      expect(yield* going(run({ vote: "throw" }, {}))).toMatchObject({
        reason: "VotedNo",
        culprit: { participant: "p", detail: "Error: out of paper" }
      })
      expect(yield* going(run({}, { vote: "leave" }))).toMatchObject({
        reason: "VotedNo",
        culprit: { participant: "q" }
      })
    }))

  it.effect("takes as long as the slowest vote, because participants prepare at the same time", () =>
    Effect.gen(function*() {
      const { run } = yield* one
      const [outcome, millis] = yield* going(elapsed(run({ after: 300 }, { after: 300 })))
      expect(outcome._tag).toBe("Committed")
      expect(millis).toBeLessThan(400)
    }))

  it.effect("is abort if a vote is late, and names the participant", () =>
    Effect.gen(function*() {
      const { commit, p, q } = yield* one
      const work = [enlist(p, {}), enlist(q, { after: 60_000 })]
      const [outcome, millis] = yield* going(elapsed(commit.run(work, { prepareTimeout: 300 })))
      expect(outcome).toMatchObject({ reason: "PrepareTimeout", culprit: { node: "a" } })
      expect(millis).toBeLessThan(400)
      yield* going(Effect.sleep(100))
      expect(p.prepared.size).toBe(0)
    }))

  it.effect("stays commit if participants fail to commit at first: the commit is repeated until it succeeds", () =>
    Effect.gen(function*() {
      const { p, run } = yield* one
      p.failures = 3
      expect((yield* going(run({}, {})))._tag).toBe("Committed")
      yield* going(Effect.sleep(400))
      expect([p.committed.size, p.calls.length]).toEqual([1, 5])
    }))
})

describe("a participant with nothing to commit", () => {
  it.effect("gets no message after its vote", () =>
    Effect.gen(function*() {
      const { p, q, run } = yield* one
      expect((yield* going(run({ vote: "ReadOnly" }, {})))._tag).toBe("Committed")
      expect((yield* going(run({ vote: "ReadOnly" }, { vote: "ReadOnly" })))._tag).toBe("Committed")
      yield* going(Effect.sleep(100))
      expect([p.calls, q.calls]).toEqual([["prepare", "prepare"], ["prepare", "commit", "prepare"]])
    }))
})

describe("a single participant", () => {
  const alone = (commitOnePhase: Participant<Order>["commitOnePhase"], outcome?: Participant<Order>["outcome"]) =>
    Effect.gen(function*() {
      const p = Object.assign(new Recording("p"), { commitOnePhase, outcome })
      const { commit } = yield* start(yield* ground, { node: "a", nodes: ["a"], participants: [p] })
      const exit = yield* going(Effect.exit(commit.run([enlist(p, {})])))
      expect(p.calls).toEqual([])
      return exit
    })

  it.effect("commits in one phase if it can", () =>
    Effect.gen(function*() {
      expect(yield* alone(() => Effect.void)).toMatchObject({ value: { _tag: "Committed" } })
      const no = yield* alone(() => Effect.fail(new VoteNo({ reason: "sold out" })))
      expect(no).toMatchObject({ value: { _tag: "Aborted", reason: "VotedNo" } })
    }))

  it.effect("leaves the outcome unknown if its answer is lost, unless it can be asked again", () =>
    Effect.gen(function*() {
      const lost = () => Effect.fail(new Transient({ reason: "connection closed" }))
      expect(yield* alone(lost)).toMatchObject({ cause: { reasons: [{ error: { _tag: "InDoubt" } }] } })
      expect(yield* alone(lost, () => Effect.succeed("commit"))).toMatchObject({ value: { _tag: "Committed" } })
    }))
})

describe("an interrupted caller", () => {
  it.effect("before the decision aborts", () =>
    Effect.gen(function*() {
      const { p, run } = yield* one
      const running = yield* Effect.forkChild(run({}, { after: 1_000 }))
      yield* going(Effect.sleep(100))
      yield* going(Fiber.interrupt(running))
      expect(Exit.hasInterrupts(yield* Fiber.await(running))).toBe(true)
      yield* going(Effect.sleep(100))
      expect(p.calls).toEqual(["prepare", "abort"])
    }))

  it.effect("after the decision has no effect", () =>
    Effect.gen(function*() {
      const { commit, p, q } = yield* one
      p.failures = 20
      const running = yield* Effect.forkChild(commit.run([enlist(p, {}), enlist(q, {})], { await: "allAcked" }))
      yield* going(Effect.sleep(100))
      yield* going(Fiber.interrupt(running))
      const [tx] = q.committed
      expect(yield* going(commit.outcome(tx!))).toBe("Committed")
      p.failures = 0
      yield* going(Effect.sleep(5_000), 250)
      expect([...p.committed]).toEqual([tx])
    }))
})

describe("an invalid transaction", () => {
  it.effect("is refused before any participant is asked", () =>
    Effect.gen(function*() {
      const { commit, p } = yield* one
      const stranger = new Recording("z")
      for (
        const [work, reason] of [
          [[], "NoParticipant"],
          [[enlist(p, {}), enlist(p, {})], "DuplicateParticipant"],
          [[enlist(p, {}), enlist(stranger, {})], "UnknownParticipant"]
        ] as const
      ) {
        const exit = yield* Effect.exit(commit.run(work))
        expect(exit).toMatchObject({ cause: { reasons: [{ defect: expect.any(IllegalTransaction) }] } })
        expect(exit).toMatchObject({ cause: { reasons: [{ defect: { reason } }] } })
      }
      expect(p.calls).toEqual([])
    }))

  it.effect("says how to enlist a participant that this node does not host", () =>
    Effect.gen(function*() {
      const { commit } = yield* one
      const run = commit.run([enlist(new Recording("s"), {})])
      const message = yield* Effect.catchDefect(run, (defect) => Effect.succeed((defect as Error).message))
      expect(message).toMatch(/UnknownParticipant: s\. This node does not host .*TwoPhaseCommit\.shared/)
    }))
})

describe("transact", () => {
  it.effect("commits the work that its body enlisted, and nothing if the body failed", () =>
    Effect.gen(function*() {
      const { commit, p, q } = yield* one
      const value = yield* going(commit.transact((tx) => Effect.as(tx.enlist(enlist(p, {}), enlist(q, {})), 7)))
      expect([value, p.calls[0]]).toEqual([7, "prepare"])
      yield* going(Effect.sleep(100))
      const calls = p.calls.length
      const failed = yield* Effect.flip(
        commit.transact((tx) => Effect.andThen(tx.enlist(enlist(p, {})), Effect.fail("changed my mind")))
      )
      expect([failed, p.calls.length]).toEqual(["changed my mind", calls])
      const aborted = yield* going(Effect.flip(commit.transact((tx) => tx.enlist(enlist(p, { vote: "no" })))))
      expect(aborted).toMatchObject({ _tag: "TxAborted", outcome: { reason: "VotedNo" } })
    }))

  it.effect("commits without any I/O if no participant is enlisted", () =>
    Effect.gen(function*() {
      const { commit } = yield* one
      expect(yield* commit.transact(() => Effect.succeed("idle"))).toBe("idle")
    }))
})

describe("events", () => {
  it.effect("report votes, the decision, and its end", () =>
    Effect.gen(function*() {
      const { commit, run } = yield* one
      const seen = yield* Effect.forkChild(Stream.runCollect(Stream.take(commit.events, 4)))
      yield* going(Effect.sleep(10))
      yield* going(run({}, {}))
      const events = [...yield* going(Fiber.join(seen))].map(({ _tag }) => _tag)
      expect(events).toEqual(["Voted", "Decided", "Applied", "Ended"])
    }))
})
