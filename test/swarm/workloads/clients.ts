/** What the clients of replicated machines have in common. */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type { OutcomeUnknown, ReadLevel, Unavailable } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Draws } from "../Draws.js"
import type { Call, Session } from "../judges/Ledger.js"
import type { At, Run } from "../Workload.js"

/** A kind of operation, with the feature that switches it on. Without a feature it is always on. */
export type Operation<S> = readonly [
  feature: string | undefined,
  perform: (session: Session) => Effect.Effect<unknown, never, S>
]

const refusals = ["Full", "NoLeader", "Overloaded", "Stopped", "TooLarge"].map((reason) => `refusal: ${reason}`)

export const rareEvents = [...refusals, "unknown outcome"]

/** Runs clients until the healing. Each connects to a member, performs some operations, and moves on. */
export const runClients = <S>(run: Run, at: At<S>, all: ReadonlyArray<Operation<S>>): Effect.Effect<void> => {
  const { configuration: { tempo }, draws } = run
  const operations = all.filter(([feature]) => feature === undefined || run.allows(feature))
  const one = (session: Session) =>
    Effect.suspend(() => {
      const [feature, perform] = draws.pick(operations)
      if (feature !== undefined) run.used(feature)
      return perform(session)
    })
  const visit = Effect.gen(function*() {
    const session = { seen: 0 }
    for (let left = draws.between(1, 6); left > 0 && !run.isHealed(); left--) {
      if (run.allows("bursts") && draws.chance(0.15)) {
        run.used("bursts")
        yield* Effect.all(Effect.replicate(one(session), draws.between(2, 10)), {
          concurrency: "unbounded",
          discard: true
        })
      } else yield* one(session)
      if (draws.chance(0.6)) yield* Effect.sleep(draws.size(1, tempo))
    }
  })
  const client = Effect.gen(function*() {
    while (!run.isHealed()) {
      yield* at(draws.pick(run.members()), visit)
      yield* Effect.sleep(draws.size(tempo / 10, tempo))
    }
  })
  return Effect.all(Effect.replicate(client, draws.between(2, 4)), { concurrency: "unbounded", discard: true })
}

/** Runs an effect at each member as soon as it has started, which is before it has heard of the others. */
export const atEachStart = <S>(run: Run, at: At<S>, effect: Effect.Effect<unknown, never, S>) =>
  Effect.gen(function*() {
    if (!run.allows("reads at a start")) return
    run.used("reads at a start")
    const started = yield* Queue.unbounded<string>()
    run.onEvent(({ kind, node }) =>
      kind === "ready" && run.members().includes(node) && Queue.offerUnsafe(started, node)
    )
    yield* Effect.forkScoped(
      Effect.forever(Effect.flatMap(Queue.take(started), (node) => Effect.forkChild(at(node, effect))))
    )
  })

/** Runs an effect at one member after the other, each time until it ends or the member is removed. */
export const visiting = <S>(run: Run, at: At<S>, effect: () => Effect.Effect<void, never, S>): Effect.Effect<never> => {
  const { configuration: { tempo }, draws, members } = run
  const visit = Effect.suspend(() => {
    const node = draws.pick(members())
    const removal = Effect.repeat(Effect.sleep(2 * tempo), { while: () => members().includes(node) })
    return Effect.raceFirst(at(node, effect()), removal)
  })
  return Effect.forever(Effect.andThen(visit, Effect.sleep(tempo / 2)))
}

/** Reports the outcome of a command to the ledger. Returns the answer, if there is one. */
export const judged = <A, R, S>(
  run: Run,
  call: Call<R>,
  proposal: Effect.Effect<A, Unavailable | OutcomeUnknown, S>,
  expected: (result: R) => unknown
): Effect.Effect<{ readonly answer: A } | { readonly failure: Unavailable | OutcomeUnknown }, never, S> =>
  Effect.match(proposal, {
    onSuccess: (answer) => {
      call.answered(answer, expected)
      return { answer }
    },
    onFailure: (failure) => {
      if (failure._tag === "Unavailable") call.refused()
      run.count(failure._tag === "Unavailable" ? `refusal: ${failure.reason}` : "unknown outcome")
      if (failure.reason === "Full") run.used("quota")
      return { failure }
    }
  })

const levels: ReadonlyArray<ReadLevel> = ["linearizable", "linearizable", "lease", "sequential", "stale"]

export const drawLevel = (draws: Draws): ReadLevel => draws.pick(levels)

/** Returns a function that makes unique values. Some are longer than a page, a message or a command may be. */
export const valuesOf = (run: Run): () => string => {
  const { draws } = run
  const usual = run.allows("small messages") ? draws.size(400, 2_000) : draws.size(20, 600)
  let made = 0
  return () => {
    const isLong = run.allows("long values") && draws.chance(0.06)
    if (isLong) run.used("long values")
    return `v${++made}`.padEnd(isLong ? draws.size(1_000, 9_000) : draws.between(1, usual), draws.pick(["x", "x", "ü"]))
  }
}

/** Requires that an attempt succeeds at each member. It returns why it has not. */
export const atEachMember = <S>(
  run: Run,
  at: At<S>,
  property: string,
  attempt: Effect.Effect<string | undefined, never, S>
): Effect.Effect<void> =>
  Effect.forEach(run.members(), (node) =>
    run.eventually(
      property,
      Effect.map(
        at(node, attempt),
        (obstacle) => obstacle._tag === "None" ? `${node} is down` : obstacle.value && `${node}: ${obstacle.value}`
      )
    ), { discard: true })
